// Prometheus with the alerts of deploy/, and a node that is killed under a meeting.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";

const ADDRESS = "127.0.0.1:19090";
const regions = ["paris", "lyon", "marseille"];
const query = async (text) => (await (await fetch(`http://${ADDRESS}/api/v1/query?query=${encodeURIComponent(text)}`)).json()).data.result;

/** Starts a Prometheus that reads the nodes of some regions. YAML reads JSON. */
async function prometheus(ctx, name, of, more, args) {
  const config = path.join(ctx.deployment.dir, `${name}.yaml`);
  const static_configs = of.map((region) => ({ targets: [new URL(ctx.deployment.nodes[region].admin).host], labels: { instance: region } }));
  await writeFile(config, JSON.stringify({ global: { scrape_interval: "1s", evaluation_interval: "1s" }, scrape_configs: [{ job_name: "maille", static_configs }], ...more }));
  return start(ctx, name, "prometheus", [`--config.file=${config}`, `--storage.tsdb.path=${config}.data`, ...args]);
}

async function killed(ctx) {
  need("prometheus");
  const deployment = (ctx.deployment = await Deployment.start(ctx, { regions, settings: () => ({ drain_s: 1 }) }));
  // Metrics that end are missed after 10 s instead of 5 minutes.
  await prometheus(ctx, "central", ["paris", "lyon"], { rule_files: [file("../../deploy/alerts.yaml")] },
    [`--web.listen-address=${ADDRESS}`, "--web.enable-remote-write-receiver", "--query.lookback-delta=10s"]);
  const remote_write = [{ url: `http://${ADDRESS}/api/v1/write`, queue_config: { batch_send_deadline: "1s" } }];
  const agent = await prometheus(ctx, "agent", ["marseille"], { remote_write }, ["--web.listen-address=127.0.0.1:19091"]);
  ctx.people.ada = await Person.enter({ ...ctx, key: deployment.key }, ctx.room, { name: "ada", url: deployment.nodes.paris.ws });
  await until("all nodes are known, and none has an alert", 20, async () => {
    const [known, alerts] = [await query("maille_raft_quorum == 1"), await query('ALERTS{severity="page"}')];
    return (known.length === 3 && alerts.length === 0) || { known, alerts };
  });
  const down = (region) => until(`${region} has an alert`, 20, async () => (await query(`ALERTS{alertname="MailleNodeDown",instance="${region}"}`)).length === 1);
  agent.kill("SIGKILL"); // with its machine
  await deployment.crash("marseille");
  await down("marseille");
  await deployment.crash("lyon");
  await down("lyon");
  const { data } = await (await fetch(`http://${ADDRESS}/api/v1/rules`)).json();
  const broken = data.groups.flatMap((g) => g.rules).filter((r) => r.health !== "ok");
  assert(broken.length === 0, `Prometheus cannot evaluate ${JSON.stringify(broken)}`);
}

export default [{ name: "a dead node raises an alert, whether its metrics are pulled or pushed", seconds: 90, run: killed }];
