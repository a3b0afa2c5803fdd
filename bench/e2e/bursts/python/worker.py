"""A worker of livekit-agents, whose jobs take part in a burst like the other Python participants."""

import math

from livekit.agents import AgentServer, JobContext, JobExecutorType, cli
from traffic import Traffic

# A thread starts sooner than a process, and a busy machine must not refuse the job.
server = AgentServer(
    host="127.0.0.1", port=0, http_proxy=None, job_executor_type=JobExecutorType.THREAD, num_idle_processes=1,
    load_threshold=math.inf
)


@server.rtc_session(agent_name="bursts")
async def take_part(ctx: JobContext) -> None:
    traffic = Traffic(ctx.room, ctx.job.room.name, "agent")
    await ctx.connect()
    await traffic.run(microphone=True)


cli.run_app(server)
