about: the silent participants of the roll call in browsers, each with a muted microphone
ramp: 10s
settle: 24h # their own roll call would start afterwards
layout: none
roll_call: true
regions:
  - {name: paris, people: 43, microphones: 43, muted_microphones: 43}
  - {name: lyon, people: 43, microphones: 43, muted_microphones: 43}
  - {name: marseille, people: 43, microphones: 43, muted_microphones: 43}
