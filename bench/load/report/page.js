// Draws the plots of a report from "data", see plots in html.go.
const width = document.body.clientWidth - 48
const sync = uPlot.sync('time')
const colours = ['#2458c5', '#e08a1e', '#b3261e', '#17703c', '#8d6fc9', '#1b2430']
const time = v => v == null ? '' : v >= 1000 ? +(v / 1000).toPrecision(3) + ' s' : +v.toPrecision(3) + ' ms'
const count = v => v == null ? '' : v.toLocaleString('en')

// marks draws a dashed line with a text for each fault.
const marks = { hooks: { draw: u => {
  const c = u.ctx, ratio = devicePixelRatio
  c.save()
  c.setLineDash([5 * ratio, 4 * ratio])
  c.font = 12 * ratio + 'px system-ui, sans-serif'
  const all = [{ at: data.ramp, text: 'all joined', soft: true }, ...(data.marks || [])].filter(m => m.at > 0)
  all.forEach((m, i) => {
    const x = u.valToPos(m.at, 'x', true)
    if (x < u.bbox.left || x > u.bbox.left + u.bbox.width) return
    c.strokeStyle = c.fillStyle = m.soft ? '#5b6673' : '#b3261e'
    c.beginPath()
    c.moveTo(x, u.bbox.top)
    c.lineTo(x, u.bbox.top + u.bbox.height)
    c.stroke()
    const right = x + c.measureText(m.text).width + 8 * ratio > u.bbox.left + u.bbox.width
    c.textAlign = right ? 'right' : 'left'
    c.fillText(m.text, x + (right ? -4 : 4) * ratio, u.bbox.top + (13 + 15 * (i % 3)) * ratio)
  })
  c.restore()
} } }

const line = (label, i, value, more) => ({ label, stroke: colours[i], width: 1.5, value: (u, v) => value(v), points: { show: false }, ...more })

const timeline = (id, title, series, values, format) => new uPlot({
  title, width, height: 220, plugins: [marks], cursor: { sync: { key: sync.key } },
  scales: { x: { time: false } },
  axes: [{ values: (u, all) => all.map(v => v + ' s') }, { size: 70, values: (u, all) => all.map(format) }],
  series: [{ label: 'time', value: (u, v) => v == null ? '' : v + ' s' }, ...series],
}, [data.seconds || [], ...values.map(v => v || [])], document.getElementById(id))

timeline('delay', 'Latency', [line('median', 0, time), line('p95', 1, time), line('p99', 2, time)], [data.p50, data.p95, data.p99], time)
timeline('packets', 'Packets', [line('received', 0, count), line('lost', 2, count)], [data.packets, data.lost], count)
timeline('people', 'Participants', [line('connected', 3, count), line('frozen videos', 2, count)], [data.people, data.still], count)

const percent = n => +(100 * (1 - 10 ** -n)).toFixed(Math.max(0, Math.ceil(n) - 2) + (n % 1 ? 1 : 0)) + '%'
new uPlot({
  width, height: 320,
  scales: { x: { time: false }, y: { distr: 3 } },
  axes: [
    { splits: () => [0, 0.30103, 1, 2, 3, 4], values: () => ['0%', '50%', '90%', '99%', '99.9%', '99.99%'] },
    { size: 70, values: (u, all) => all.map(v => v == null ? '' : time(v)) },
  ],
  series: [{ label: 'percentile', value: (u, v) => v == null ? '' : percent(v) }, ...(data.curves || []).map((c, i) => line(c.name, i, time))],
}, [data.percents, ...(data.curves || []).map(c => c.values.map(v => Math.max(v, 0.01)))], document.getElementById('distribution'))
