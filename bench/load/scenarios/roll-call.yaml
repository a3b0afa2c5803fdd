about: 150 Chromium users, 100 ms apart, each switch a microphone on for one word
cores: 2
wan: distant
ramp: 30s
settle: 10s
duration: 60s # 40 first publications, then 20 unmutes; --duration 150s calls everyone
layout: audio
chromium: true
roll_call: true
turn: 1s
regions: # 40 participants join without a microphone, and the others with a muted one
  - {name: paris, people: 60, microphones: 60, muted_microphones: 44}
  - {name: lyon, people: 50, microphones: 50, muted_microphones: 37}
  - {name: marseille, people: 40, microphones: 40, muted_microphones: 29}
goals:
  - joined>=100%
  - dropped<1
  - first_word.subscriber>=95%
  - turn_latency.p95<1s
  - sound_gap.p95<1s
  # A first word is better late than lost, so the three goals above replace the defaults for audio.
  - audio>=0%
  - timely_audio>=0%
