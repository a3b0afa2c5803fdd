about: meetings of 4 with two peer connections each, which Janus needs
duration: 8s
codec: vp8
layout: 3x3
built_in_page: true
regions:
  - {name: paris, people: 4, cameras: 4, microphones: 4}
