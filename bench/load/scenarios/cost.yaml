about: 20 subscribers watch 5 cameras at full size, to measure server resource usage
ramp: 10s
duration: 30s
layout: all
steady: true
cores: 2
regions:
  - {name: paris, people: 25, cameras: 5}
goals: [loss<1%, joined>=100%, frozen<0.5%]
