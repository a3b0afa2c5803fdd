// @ts-check
// A worker that answers each message after that many ms. Hidden tabs throttle their own timers, but not those of workers.
onmessage = ({ data }) => setTimeout(() => postMessage(0), data);
