about: one meeting in the 18 regions of France, with 2 participants each and 2 cameras
cores: 2
wan: national
ramp: 18s
duration: 30s
regions: # in the order of the network
  - {name: paris, people: 2, cameras: 1, microphones: 1}
  - {name: lyon, people: 2, microphones: 1}
  - {name: marseille, people: 2, microphones: 1}
  - {name: bordeaux, people: 2, microphones: 1}
  - {name: toulouse, people: 2, microphones: 1}
  - {name: lille, people: 2, microphones: 1}
  - {name: strasbourg, people: 2, microphones: 1}
  - {name: nantes, people: 2, microphones: 1}
  - {name: rennes, people: 2, microphones: 1}
  - {name: rouen, people: 2, microphones: 1}
  - {name: dijon, people: 2, microphones: 1}
  - {name: orleans, people: 2, microphones: 1}
  - {name: ajaccio, people: 2, microphones: 1}
  - {name: basseterre, people: 2, microphones: 1}
  - {name: fortdefrance, people: 2, microphones: 1}
  - {name: cayenne, people: 2, microphones: 1}
  - {name: saintdenis, people: 2, cameras: 1, microphones: 1}
  - {name: mamoudzou, people: 2, microphones: 1}
goals: [joined>=100%, join.p95<3s, e2e.p99<300ms, loss<1%, frozen<2%, sound_gap.p95<500ms]
