"""A worker of livekit-agents, whose jobs take part in a burst like the other Python participants."""

import math

from livekit.agents import AgentServer, JobContext, JobExecutorType, JobRequest, cli
from traffic import Traffic

IDENTITY = "agent"

# A thread starts sooner than a process, and a busy machine must not refuse the job.
server = AgentServer(
    host="127.0.0.1", port=0, http_proxy=None, job_executor_type=JobExecutorType.THREAD, num_idle_processes=1,
    load_threshold=math.inf
)


async def accept(request: JobRequest) -> None:
    await request.accept(identity=IDENTITY)


@server.rtc_session(agent_name="bursts", on_request=accept)
async def take_part(ctx: JobContext) -> None:
    traffic = Traffic(ctx.room, ctx.job.room.name, IDENTITY)
    await ctx.connect()
    await traffic.run(microphone=True)


cli.run_app(server)
