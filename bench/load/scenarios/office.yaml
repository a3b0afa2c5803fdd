about: 10 meetings of 4, each participant with a camera and a microphone
ramp: 12s
duration: 8s
layout: 3x3
rooms: 10
cores: 2
regions:
  - {name: paris, people: 4, cameras: 4, microphones: 4}
goals: [loss<1%, joined>=100%, frozen<0.5%, sound_gap.p95<500ms]
