// @module-tag variant: further cases of test/up/advice.e2e.test.ts
import { afterAll, beforeAll, expect, test } from 'vitest';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** Clusters whose first installation fails, and the repair of members that died. */

let lab: Lab;

beforeAll(async () => {
  lab = await startLab({ servers: 3, vars: { extra_service_envs: ['K3S_STANDIN_REPORT_SECONDS=7'] } });
});

afterAll(async () => {
  await lab?.stop();
});

const apiFlag = (flag: string): readonly string[] => [
  '--extra-vars',
  JSON.stringify({ server_config_yaml: `kube-apiserver-arg: ["${flag}"]\n` }),
];

test('after a first start with a wrong flag, the corrected flag is enough', async () => {
  const failed = await lab.cli.up({ args: apiFlag('no-such-flag=1'), expect: 1 });
  expect(endedAs(failed.events, 'failed').join()).toContain('server-1');
  const up = await lab.cli.up({ args: apiFlag('profiling=false') });
  expect(endedAs(up.events, 'changed')).toContain('server-1: Clean up after a failed first start');
  expect(await clusterNodes(lab.cli)).toMatchObject({
    'server-1': { ready: true, voter: true },
    'server-2': { ready: true, voter: true },
    'server-3': { ready: true, voter: true },
  });
  const awaitingReports = up.events.flatMap((event) =>
    event.kind === 'wave-waiting' && event.what.includes('leader of etcd') ? [event.number] : [],
  );
  expect(awaitingReports.filter((wave) => wave !== 3)).toEqual([]);
});

test('a dead server is removed although k3s then calls healthy members unhealthy too', async () => {
  await lab.nodes.kill(lab.nodes.node('server-1'));
  const reasons = `k3s kubectl get nodes -o 'jsonpath={.items[*].status.conditions[?(@.type=="EtcdIsVoter")].reason}'`;
  await on(
    lab,
    'server-2',
    `timeout 60 sh -c 'until [ "$(${reasons.replaceAll("'", `'"'"'`)})" = "Unhealthy Unhealthy Unhealthy" ]; do sleep 0.2; done'`,
  );
  await lab.cli.run(['remove', 'server-1', '--gone', '--yes'], { expect: 0 });
  expect((await on(lab, 'server-2', 'k3s kubectl get nodes -o name')).split('\n')).toEqual([
    'node/server-2',
    'node/server-3',
  ]);
});
