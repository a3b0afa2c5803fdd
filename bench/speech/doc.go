// Command speech measures subtitles and transcripts with recorded human speech, and fails if they miss a target. With
// -engine it measures the installed engine (`make bench-speech`), and with -speech what maille adds to a speech server
// (`make bench-speech-server`). With -chat, it tests minutes instead (`make acceptance ONLY=service`).
//
// # Running it
//
// The repository contains no recordings. Pass a directory of NAME.wav, .flac or .mp3 files. Use an idle machine,
// because the engine runs at the lowest CPU priority. The flags are described by -help.
//
//	make bench-speech ARGS='-recordings french'                # transcripts, if any, in NAME.txt
//	make bench-speech ARGS='-only speakers -recordings ami'    # who speaks when in meetings.rttm
//	make bench-speech ARGS='-only answers -words digits.flac -noise noises'    # the words in digits.txt
//	go run ./bench/speech -score -baseline bench/out/old       # score the last run again
//
// make bench-speech-server needs micromamba and Debian's asterisk-core-sounds-{en,fr}{,-g722}.
//
// # Subtitles
//
// The recordings are played into the built-in page in Chromium, 1.2 s apart, at 40 ms RTT with 1% bursty loss. A
// participant in another region reads the subtitles, and the transcript is stored. The run takes about a minute longer
// than its audio. It measures:
//   - Word errors, only against NAME.txt, which a person must have written. Names with the same prefix before a "-" get
//     a subtotal. It fails if the transcript has more errors than the subtitles, or more than two thirds of those in
//     the run given as -baseline.
//   - Passages in another language: two of its frequent words at most 5 words apart, or a word that is not in Latin
//     script. One passage fails the run. This is a heuristic, so read the texts too.
//   - Lost speech: runs of 5 words that the subtitles showed and the transcript lacks, and stretches with 1 s of voiced
//     audio outside its segments. Laughter and singing are voiced too. It fails on one without a marked gap.
//   - Latency from the end of a word to the screen. It fails if the median exceeds 4 s, or if less than half of the
//     words were shown.
//
// # Speakers
//
// Each excerpt is played in its own meeting, through a microphone that is marked as a room's, and then the excerpts
// that have speakers in common in one meeting. Under the best one-to-one mapping, the right voice must get 90% of the
// time in which one person speaks, and 75% in tst00. Time without text counts as wrong. Joined excerpts may lose 5
// points against a mapping for each excerpt. The diarization error rate includes overlapping speech, with a collar of
// 0.25 s and without one. Tune only on the excerpts trn*: the others have their own total.
//
// # Answers
//
// Of single words, 90% must be right. Typing, bursts of pink noise and the recordings in -noise must produce no word.
//
// # Recordings
//
// These are on GitHub, and most state no licence. For word errors in French:
//   - SPPAS (Brigitte Bigi, Laboratoire Parole et Langage): mirfan899/sppas at f86c5539, the 14 conversations in
//     samples/samples-fra.
//   - PFC Québec: brigitte-bigi/SPPAS at af945399, resources/samples/samples-frq.
//   - ParisStories: Arborator/klang at 86387e0e, the 121 s recording in quasarklang/public, which is the story
//     discussionSansAbris. Its transcript is in UniversalDependencies/UD_French-ParisStories at c549ab63.
//   - TCOF (ATILF) and CFPP2000: linagora-labs/ssak at 65be9e4f, tcof2channels.wav and cfpp2channels.mp3, with
//     their transcripts in tests/data/kaldi/complete.
//
// For the other measurements:
//   - Language and latency: linto-ai/linto-studio at 836d7cd8, audio/test.mp3; Hibiki in kyutai-labs/moshi,
//     data/sample_fr_hibiki_*; the first 40 s of smartphone.mp3 in linto-ai/whisper-timestamped.
//   - English: sample.wav of pyannote.audio, and KY25A_1.wav of new-fave.
//   - Speakers: 30-second excerpts of the AMI Meeting Corpus (AMI Consortium).
//   - Answers: the Free Spoken Digit Dataset (Jakobovski, CC BY-SA 4.0), and ESC-10 (Karol Piczak) as noise.
//
// The engine was tuned on other recordings: the Nijmegen Corpus of Casual French (BigDataSpeech/TP,
// extraits_NCCFr.zip), tcof13bits.wav of ssak, INFOR-ITI.wav of christopheparisse/teicorpo, and an interview by
// Guykayser (gerardparesys/Processing-examples, 16rondatipica_X.mp3).
package main
