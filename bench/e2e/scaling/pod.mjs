// Runs a pod of a rendered StatefulSet without Kubernetes: in a root directory of its own, with the pod's environment,
// volumes, user and capabilities. It does not apply the seccomp profile or the resource requests.
import { existsSync } from "node:fs";
import { chmod, chown, copyFile, mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { assert } from "../lib/check.mjs";
import { run } from "./lan.mjs";

const expand = (text, env) => text.replace(/\$\((\w+)\)/g, (reference, name) => env[name] ?? reference);

function environment(container, fields, secrets) {
  const env = {};
  for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} } of container.env) {
    if (fieldRef) env[name] = fields[fieldRef.fieldPath];
    else if (secretKeyRef) env[name] = secrets[secretKeyRef.name][secretKeyRef.key];
    else env[name] = expand(value, env);
  }
  return env;
}

/** Writes the files of the secret volumes below root, and resolves to the other mounts, which are writable. */
async function writeVolumes(root, spec, env, secrets) {
  const writable = [];
  const own = (file, mode) => chown(file, 0, spec.securityContext.fsGroup).then(() => chmod(file, mode));
  for (const mount of spec.containers[0].volumeMounts) {
    const target = path.join(root, mount.mountPath);
    const secret = spec.volumes.find((v) => v.name === mount.name)?.secret;
    if (!secret) {
      await mkdir(target, { recursive: true });
      await own(target, 0o2770);
      writable.push(target);
      continue;
    }
    const data = secrets[secret.secretName];
    const only = expand(mount.subPathExpr ?? mount.subPath ?? "", env);
    for (const key of only ? [only] : Object.keys(data)) {
      assert(key in data, `secret ${secret.secretName} has no ${key}`);
      const file = only ? target : path.join(target, key);
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(file, data[key]);
      await own(file, parseInt(secret.defaultMode ?? 644, 8)); // YAML 1.2 reads Kubernetes' 0440 as a decimal number
    }
  }
  return writable;
}

/** Starts a pod on a machine, and resolves to its root directory. secrets holds the data of each secret, by name. */
export async function startPod(ctx, machine, name, spec, secrets) {
  const [container] = spec.containers;
  const root = path.join(machine.dir, "root");
  const env = environment(container, { "metadata.name": name, "status.hostIP": machine.address, "spec.nodeName": machine.id }, secrets);
  const writable = await writeVolumes(root, spec, env, secrets);
  await copyFile("/etc/resolv.conf", path.join(root, "etc/resolv.conf"));
  await copyFile(ctx.binary, path.join(root, "maille"));
  await run("setcap", "cap_net_bind_service=p", path.join(root, "maille")); // as deploy/Dockerfile does

  const { runAsUser, runAsGroup, fsGroup } = spec.securityContext;
  const { capabilities, allowPrivilegeEscalation, readOnlyRootFilesystem } = container.securityContext;
  const bounding = [...capabilities.drop.map((c) => `-${c}`), ...(capabilities.add ?? []).map((c) => `+${c}`)].join().toLowerCase();
  const script = [
    `mount --bind ${root} ${root}`,
    ...["/usr", "/lib", "/lib64", "/proc", "/dev"].filter(existsSync).map((dir) => `mkdir -p ${root}${dir}; mount --rbind ${dir} ${root}${dir}`),
    ...writable.map((dir) => `mount --bind ${dir} ${dir}`),
    readOnlyRootFilesystem ? `mount -o remount,bind,ro ${root}` : "",
    `exec chroot ${root} "$@"`,
  ].join("\n");
  machine.start([
    "unshare", "-m", "sh", "-ec", script, "pod",
    "setpriv", `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, `--groups=${fsGroup}`, `--bounding-set=${bounding}`,
    ...(allowPrivilegeEscalation ? [] : ["--no-new-privs"]),
    "env", "-i", ...Object.entries(env).map((pair) => pair.join("=")), "/maille", ...container.args,
  ]);
  return root;
}
