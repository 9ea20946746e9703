import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { type Ended, ofKind } from './fleet-cli.ts';
import {
  counted,
  deployPage,
  deployResolvers,
  failedOf,
  placeOn,
  type Traffic,
  untilAddonsRun,
  withTraffic,
} from './ingress-traffic.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';
import type { Attempt } from './web-service.ts';

const { first, patch } = testedReleases;
const pages = ['pair', 'single'];
const onlyReplicas = ['kube-system/traefik', 'kube-system/coredns', 'default/single'];

/** A wave lasts until the next one begins. */
function isInOwnWave({ events }: Ended, { node, at }: Attempt): boolean {
  const wave = ofKind(events, 'wave-started').findLast((each) => Date.parse(each.at) <= at);
  return wave?.hosts.includes(node) ?? false;
}

describe.skipIf(realReleases() === undefined)('k3s with all its add-ons', () => {
  let lab: Lab;

  const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);
  const generations = () =>
    kubectl('get deployments -A -o custom-columns=NAME:.metadata.name,GENERATION:.metadata.generation');

  beforeAll(async () => {
    const { directory } = await k3sArtifacts([first, patch]);
    lab = await startLab({ servers: 1, agents: 2, vars: { airgap_dir: directory, drain: 'all' } });
    await lab.cli.up();
    await untilAddonsRun(lab.nodes);
    await Promise.all([
      deployPage(lab.nodes, 'pair', 2),
      deployPage(lab.nodes, 'single', 1),
      deployResolvers(lab.nodes),
    ]);
    await kubectl('create poddisruptionbudget single --selector app=single --min-available 1');
  });

  afterAll(async () => {
    await lab?.stop();
  });

  /** Prints the counts of every node. @param isAway whether the attempt's node was being changed at the time */
  function report(title: string, traffic: Traffic, isAway: (attempt: Attempt) => boolean): void {
    const kinds = [...Object.entries(traffic.requests), ['lookups', traffic.lookups] as const];
    const placeOf = (each: Attempt) => `${each.node}${isAway(each) ? ', in its own wave' : ''}`;
    const lines = kinds.flatMap(([kind, attempts]) =>
      [...new Set(attempts.map(placeOf))]
        .sort()
        .map(
          (place) => `  ${kind} at ${place}: ${counted(attempts.filter((each) => placeOf(each) === place))}`,
        ),
    );
    process.stderr.write(`${[title, ...lines].join('\n')}\n`);
  }

  function expectNoFailure(kind: string, attempts: readonly Attempt[]): void {
    expect.soft(attempts.length, kind).toBeGreaterThan(20);
    expect.soft(failedOf(attempts).length, `${kind}: ${counted(attempts)}`).toBe(0);
  }

  async function expectEveryPodControlled(): Promise<void> {
    const owners = await kubectl(
      "get pods -A --no-headers -o 'custom-columns=:.metadata.name,:.metadata.ownerReferences[*].controller'",
    );
    expect(owners.split('\n').filter((line) => !line.endsWith('true'))).toEqual([]);
  }

  test('an upgrade with drains costs no request at the other nodes, and no lookup', async () => {
    await placeOn(lab.nodes, 'agent-1', onlyReplicas);
    const before = await generations();
    await lab.nodes.writeInventory({ k3s_version: patch });
    const { result, seconds, ...traffic } = await withTraffic(lab.nodes, pages, () => lab.cli.up());
    const waves = ofKind(result.events, 'wave-started').map(
      ({ hosts, at }) => `${hosts} ${at.slice(11, 19)}`,
    );
    const isAway = (attempt: Attempt) => isInOwnWave(result, attempt);
    report(`The upgrade took ${seconds.toFixed(0)} s; waves: ${waves.join(', ')}`, traffic, isAway);

    for (const [page, attempts] of Object.entries(traffic.requests)) {
      expectNoFailure(
        page,
        attempts.filter((each) => !isAway(each)),
      );
    }
    expectNoFailure('lookups', traffic.lookups);
    const upgraded = { version: patch, ready: true, cordoned: false };
    expect(Object.values(await clusterNodes(lab.cli))).toMatchObject([upgraded, upgraded, upgraded]);
    expect(await generations()).toBe(before);
    await expectEveryPodControlled();
  });

  test('the removal of the agent with Traefik, CoreDNS and an only replica costs none either', async () => {
    await placeOn(lab.nodes, 'agent-2', onlyReplicas);
    const before = await generations();
    const { seconds, ...traffic } = await withTraffic(lab.nodes, pages, () =>
      lab.cli.run(['remove', 'agent-2', '--yes'], { expect: 0 }),
    );
    const isAway = ({ node }: Attempt) => node === 'agent-2';
    report(`The removal took ${seconds.toFixed(0)} s`, traffic, isAway);

    for (const [kind, attempts] of Object.entries({ ...traffic.requests, lookups: traffic.lookups })) {
      expectNoFailure(
        kind,
        attempts.filter((each) => !isAway(each)),
      );
    }
    expect(Object.keys(await clusterNodes(lab.cli))).toEqual(['agent-1', 'server-1']);
    expect(await generations()).toBe(before);
    await expectEveryPodControlled();
  });
});
