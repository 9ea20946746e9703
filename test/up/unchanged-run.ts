import { stat } from 'node:fs/promises';
import { expect } from 'vitest';
import { snapshotDifferences } from '../fleet/filesystem-snapshot.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import { type Lab, serviceStarts } from './lab.ts';

/** A running k3s writes to its own folders at any time, except for two that only fleet writes to. */
const isOurs = (difference: string): boolean =>
  !/ \/var\/(?:lib\/rancher\/k3s\/(?!agent\/images|server\/manifests)|lib\/kubelet\/|log\/)/.test(difference);

/** Where fleet or an install script could write. The rest of /usr takes long to read; plan.e2e.test.ts does. */
const roots = ['/etc', '/usr/local', '/usr/lib/systemd', '/var', '/root', '/home', '/boot', '/opt'];

/** The state of a node that an `up` with nothing to do must not change. */
async function stateOf(lab: Lab) {
  return Promise.all(
    lab.nodes.nodes.map(async (node) => ({
      node: node.name,
      files: await lab.nodes.snapshotFilesystem(node, roots),
      services: await serviceStarts(lab, node),
    })),
  );
}

/** Runs `up`, and expects no changed task, no restarted service and no changed file. */
export async function expectNothingMoves(lab: Lab): Promise<Ended> {
  const before = await stateOf(lab);
  const kubeconfig = await stat(lab.cli.kubeconfig);
  const again = await lab.cli.up();
  expect(endedAs(again.events, 'changed', 'failed', 'skipped')).toEqual([]);
  expect(ofKind(again.events, 'run-finished')[0]).toMatchObject({ status: 'unchanged' });
  const after = await stateOf(lab);
  for (const [index, { node, files, services }] of before.entries()) {
    const now = after[index];
    expect(now?.services, node).toEqual(services);
    expect(snapshotDifferences(files, now?.files ?? new Map()).filter(isOurs), node).toEqual([]);
  }
  expect((await stat(lab.cli.kubeconfig)).mtimeMs).toBe(kubeconfig.mtimeMs);
  return again;
}
