#!/usr/bin/env python3
"""Makes the sentences that callers hear: LANGUAGE/NAME.opus beside this file.

Needs espeak-ng, ffmpeg with libopus, and: pip install huggingface_hub numpy onnxruntime
--voices names a folder with the voices of Kokoro, if they cannot be downloaded. Names like fr/code make only these.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download

MODEL = "onnx-community/Kokoro-82M-v1.0-ONNX"
RATE = 24000  # of the model
LOUDNESS = 0.1  # root mean square of speech without its pauses: -20 dBov
PEAK = 0.8
SPEED = 0.88  # phones take away much of what makes speech clear

VOICES = {"en": ("en-us", "af_heart"), "fr": ("fr-fr", "ff_siwis")}

SENTENCES = {
    "en": {
        "code": "Welcome! Please type the code of the meeting, then press the hash key.",
        "wrong": "This code does not fit any meeting. Please type it again, then press the hash key.",
        "early": "No meeting with this code has begun yet. Please wait, or press star to type another code.",
        "wait": "The meeting has not begun yet. Please wait.",
        "tries": "Too many wrong codes. Please check the code, and call again. Goodbye!",
        "joined": "You are in the meeting. Press star, six, to mute yourself.",
        "muted": "You are muted. Press star, six, to speak.",
        "unmuted": "You are no longer muted.",
        "recorded": "This meeting is being recorded.",
        "transcribed": "This meeting is being transcribed.",
        "ended": "The meeting has ended. Goodbye!",
        "bye": "Thank you for calling. Goodbye!",
        "group": "You are now in a group. To call a host, press star, zero.",
        "called": "The hosts have been called.",
        "poll": "A poll is open. Press the number of your answer.",
        "vote": "A vote is open. Press one to vote for, two to vote against, or three to abstain.",
        "voted": "Your vote is recorded.",
        "noballot": "This key was not counted. You have already voted, or you cannot vote now.",
        "unconfirmed": "This could not be confirmed. Please try again.",
    },
    "fr": {
        "code": "Bienvenue ! Tapez le code de la réunion, puis la touche dièse.",
        "wrong": "Ce code ne correspond à aucune réunion. Essayez encore, puis appuyez sur la touche dièse.",
        "early": "Aucune réunion avec ce code n'a encore commencé. Merci de patienter, ou tapez étoile pour saisir un autre code.",
        "wait": "La réunion n'a pas encore commencé. Merci de patienter.",
        "tries": "Vous avez fait trop d'essais. Vérifiez le code, puis rappelez. Au revoir !",
        "joined": "Vous êtes dans la réunion. Tapez étoile, puis six, pour couper votre micro.",
        "muted": "Votre micro est coupé. Tapez étoile, puis six, pour parler.",
        "unmuted": "Votre micro est ouvert.",
        "recorded": "Cette réunion est enregistrée.",
        "transcribed": "Cette réunion est transcrite automatiquement.",
        "ended": "La réunion est terminée. Au revoir !",
        "bye": "Merci de votre appel. Au revoir !",
        "group": "Vous êtes dans un groupe. Pour appeler un organisateur, tapez étoile, puis zéro.",
        "called": "Les organisateurs sont prévenus.",
        "poll": "Un sondage est ouvert. Tapez le numéro de votre réponse.",
        "vote": "Un vote est ouvert. Pour voter pour, tapez un. Pour voter contre, deux. Pour vous abstenir, trois.",
        "voted": "Votre vote est enregistré.",
        "noballot": "Cette touche n'est pas comptée. Vous avez déjà voté, ou vous ne pouvez pas voter maintenant.",
        "unconfirmed": "La confirmation a échoué. Veuillez réessayer.",
    },
}

# Sounds that the model has one sign for, and espeak-ng two.
JOINED = {"a^ɪ": "I", "a^ʊ": "W", "e^ɪ": "A", "o^ʊ": "O", "ɔ^ɪ": "Y", "d^ʒ": "ʤ", "t^ʃ": "ʧ", "ə^l": "ᵊl"}
ENGLISH = {"ɜːɹ": "ɜɹ", "ɜː": "ɜɹ", "ɚ": "əɹ", "ɐ": "ə", "ː": "", "e": "A", "o": "O", "ɾ": "T"}


def phonemes(text: str, language: str) -> str:
    """Returns how a text is pronounced. Punctuation stays, because the model makes pauses of it."""
    out = ""
    for part in re.split(r"\s*([.,!?]+)\s*", text):
        if part and part[0] in ".,!?":
            out += part + " "
        elif part:
            command = ["espeak-ng", "-q", "--ipa", "--tie=^", "-v", VOICES[language][0], part]
            out += " ".join(subprocess.run(command, capture_output=True, text=True, check=True).stdout.split())
    for old, new in JOINED.items():
        out = out.replace(old, new)
    if language == "en":
        for old, new in ENGLISH.items():
            out = out.replace(old, new)
    return re.sub(r"[-^]", "", out).strip()


def even(sound: np.ndarray) -> np.ndarray:
    """Cuts silence at both ends, and makes speech as loud as in the other sentences."""
    frames = sound[: len(sound) // 240 * 240].reshape(-1, 240)
    level = np.sqrt((frames**2).mean(axis=1))
    speech = np.flatnonzero(level > 0.05 * level.max())
    sound = sound[max(0, speech[0] * 240 - 1200) : speech[-1] * 240 + 3600]
    sound = sound * (LOUDNESS / np.sqrt((frames[speech] ** 2).mean()))
    loud = np.abs(sound) > PEAK  # the little that is above is bent
    sound[loud] = np.sign(sound[loud]) * (PEAK + 0.15 * np.tanh((np.abs(sound[loud]) - PEAK) / 0.15))
    return sound.astype(np.float32)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--voices", type=Path)
    parser.add_argument("only", nargs="*")
    arguments = parser.parse_args()
    signs: dict[str, int] = json.loads(Path(hf_hub_download(MODEL, "tokenizer.json")).read_text())["model"]["vocab"]
    model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
    for language, sentences in SENTENCES.items():
        name = VOICES[language][1] + ".bin"
        voice = arguments.voices / name if arguments.voices else hf_hub_download(MODEL, "voices/" + name)
        styles = np.fromfile(voice, np.float32).reshape(-1, 1, 256)
        for key, text in sentences.items():
            if arguments.only and f"{language}/{key}" not in arguments.only:
                continue
            tokens = [signs[sign] for sign in phonemes(text, language) if sign in signs]
            inputs = {"input_ids": [[0, *tokens, 0]], "style": styles[len(tokens)], "speed": np.full(1, SPEED, np.float32)}
            sound = even(model.run(None, inputs)[0].reshape(-1))
            path = Path(__file__).parent / language / f"{key}.opus"
            path.parent.mkdir(exist_ok=True)
            source = ["-f", "f32le", "-ar", str(RATE), "-ac", "1", "-i", "-"]
            target = ["-c:a", "libopus", "-b:a", "24k", "-application", "voip", "-map_metadata", "-1", str(path)]
            subprocess.run(["ffmpeg", "-v", "error", "-y", *source, "-fflags", "+bitexact", *target], input=sound.tobytes(), check=True)
            print(f"{path}: {len(sound) / RATE:.1f} s, {phonemes(text, language)}")


if __name__ == "__main__":
    main()
