#!/usr/bin/env bash
# Installs a server from conda-forge with a model from Hugging Face, unless they are cached. Prints the path of a script
# that starts the server and passes on its arguments, such as --port.
#
#   install.sh whisper-tiny | whisper-base | whisper-small | smollm2 | smollm2-1.7b
set -euo pipefail
cache=${XDG_CACHE_HOME:-$HOME/.cache}/maille
name=${1:-}
case $name in
whisper-*)
	repository=openai/$name program=whisper version=1.8.3 build='*'
	# An audio context of 512 (10 s) covers the test sentences, and takes a third of the time of the default.
	flags='-t 1 -ac 512 -l auto -nt -nlp --inference-path /v1/audio/transcriptions'
	;;
smollm2 | smollm2-1.7b)
	repository=HuggingFaceTB/SmolLM2-135M-Instruct program=llama version=9222 build='cpu*'
	[ "$name" = smollm2 ] || repository=HuggingFaceTB/SmolLM2-1.7B-Instruct
	flags='-t 1 -c 4096 -np 1 --seed 1'
	;;
*)
	echo "usage: $0 whisper-tiny | whisper-base | whisper-small | smollm2 | smollm2-1.7b" >&2
	exit 2
	;;
esac
prefix=$cache/$program.cpp-$version
model=$cache/$name

{
	if [ ! -e "$prefix/installed" ]; then
		rm -rf "$prefix" # of an installation that was interrupted
		micromamba create -qy -p "$prefix" --override-channels -c conda-forge "$program.cpp=$version=$build"
		touch "$prefix/installed"
	fi
	if [ ! -e "$model/q8_0" ]; then
		mkdir -p "$model"
		work=$(mktemp -dp "$model")
		trap 'rm -rf "$work"' EXIT
		python3 -m venv "$work/venv"
		# httpx2 2.19.0 fails with an OverflowError if HF_HUB_ETAG_TIMEOUT is very large.
		"$work/venv/bin/pip" install -q --disable-pip-version-check --no-compile huggingface_hub==2.10.0 httpx2==2.18.5
		"$work/venv/bin/hf" download "$repository" --quiet --local-dir "$work" \
			--include model.safetensors --include '*config.json' --include vocab.json --include tokenizer.json
		python3 "$(dirname "${BASH_SOURCE[0]}")/convert.py" "$work" "$work/converted"
		"$prefix/bin/$program-quantize" "$work/converted" "$work/q8_0" q8_0 >"$work/log" 2>&1 || { cat "$work/log" && exit 1; }
		mv "$work/q8_0" "$model"
	fi
} >&2

printf '#!/usr/bin/env bash\nexec %q -m %q %s "$@"\n' "$prefix/bin/$program-server" "$model/q8_0" "$flags" >"$model/serve"
chmod +x "$model/serve"
echo "$model/serve"
