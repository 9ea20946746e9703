import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { installation } from '../../../src/k3s/facts/installation.ts';
import { installedUnit } from '../../../src/k3s/node-view/effective-unit.ts';
import { binaryPath } from '../../../src/k3s/rules/paths.ts';
import { withHostName } from '../../../src/k3s/systemd/command-line.ts';
import { withSpecifiers } from '../../../src/k3s/systemd/unit-syntax.ts';
import { Dice } from '../../ansible/inventory/random-inventory.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { startNodes } from '../../fleet/nodes.ts';
import { seed } from '../../up/random-moments.ts';
import { randomService } from './random-units.ts';

interface Start {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

const count = Number(process.env.FLEET_SOAK ?? 60);
const fact = installation('server', '/etc/systemd/system');

/** In the place of k3s. The cgroup has the name of the service. */
const recorder = `#!/bin/sh
{ for arg; do printf '%s\\0' "$arg"; done; printf '\\1'; env -0; printf '\\2'; } >> "/run/starts/$(grep -om1 'case[0-9]*x' /proc/self/cgroup)"`;

/** Each service has another name, so that one `daemon-reload` loads all. */
function renamed(text: string, index: number): string {
  return text.replace(/k3s(?=\.service|\.d\b)|(?<=\/default\/|\/sysconfig\/|\|)k3s/g, `case${index}x`);
}

function startsIn(recorded: string): readonly Start[] {
  return recorded
    .split('\x02')
    .slice(0, -1)
    .map((start) => {
      const [args = [], env = []] = start.split('\x01').map((part) => part.split('\0').slice(0, -1));
      const variables = env.filter((one) => one.startsWith('V_')).map((one) => one.split(/=(.*)/s, 2));
      return { args, env: Object.fromEntries(variables) };
    });
}

test('fleet reads the arguments and variables with which systemd starts k3s', async () => {
  const dice = new Dice(seed);
  const services = Array.from({ length: count }, () => randomService(dice));
  const directory = emptyFolder();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text, { mode: path === binaryPath ? 0o755 : 0o644 });
  };
  write(binaryPath, recorder);
  for (const [index, files] of services.entries()) {
    for (const [path, text] of Object.entries(files)) write(renamed(path, index), renamed(text, index));
    write(`/run/facts/${index}`, renamed(fact.sh.text, index));
  }
  const fleet = await startNodes({ servers: 1, agents: 0, mounts: { '/mnt/services': directory } });
  onTestFinished(() => fleet.stop());
  const { stdout } = await fleet.exec(
    fleet.node('server-1'),
    `cp -r /mnt/services/* / && mkdir /run/starts && systemctl daemon-reload && uname -n | tr -d '\\n'
seq -f 'case%gx.service' 0 ${count - 1} | xargs -n 50 systemctl start 2> /dev/null
for index in $(seq 0 ${count - 1}); do printf '\\3'; sh /run/facts/$index; printf '\\4'; cat /run/starts/case\${index}x; done`,
  );
  const [hostName = '', ...results] = stdout.replace(/case\d+x/g, 'k3s').split('\x03');

  const compared = results.map((result, index) => {
    const [output = '', recorded = ''] = result.split('\x04');
    const there = fact.parse({ stdout: output, stderr: '', code: 0 });
    const { program, commandPath, args, env } = installedUnit(there);
    const variables = [...env].filter(([name, { value }]) => name.startsWith('V_') && value !== undefined);
    const read = {
      args: args.map((arg) =>
        withHostName(
          arg.replace(/%[NEt]/g, (found) => withSpecifiers(found, 'k3s')),
          hostName,
        ),
      ),
      env: Object.fromEntries(variables.map(([name, { value }]) => [name, value])),
    };
    const starts = startsIn(recorded);
    const isInUnit = commandPath === there.unitPath;
    const isAnnounced = isInUnit && there.edits?.includes('ExecStart') === true;
    // A drop-in is not rewritten, so nothing of it is lost.
    const agrees =
      starts.length === 1
        ? program === binaryPath && isDeepStrictEqual([read], starts)
        : isAnnounced || !isInUnit;
    return { agrees, isAnnounced, files: services[index], fleet: read, systemd: starts };
  });
  const differing = compared.filter(({ agrees }) => !agrees);
  expect(differing.slice(0, 3), `${differing.length} of ${count} services differ`).toEqual([]);
  const plain = compared.filter(({ systemd, isAnnounced }) => systemd.length === 1 && !isAnnounced);
  expect(plain.length).toBeGreaterThan(count * 0.75);
});
