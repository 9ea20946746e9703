import { describe, expect, it } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import type { FactReader } from '../../../src/engine/fact.ts';
import { k3sAddonsStep } from '../../../src/k3s/addons/addons.ts';
import { type Served, served, workloadsOf } from '../health/workload-objects.ts';
import { actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';

/** A DaemonSet whose only pod waits for this reason. */
function waiting(name: string, reason: string, namespace = 'kube-system'): readonly Served[] {
  const ownerReferences = [{ kind: 'DaemonSet', name, controller: true }];
  return [
    served('DaemonSet', name, { metadata: { namespace }, status: { desiredNumberScheduled: 1 } }),
    served('Pod', `${name}-x`, {
      metadata: { namespace, ownerReferences },
      ageS: 20,
      status: { phase: 'Pending', containerStatuses: [{ image: 'a', state: { waiting: { reason } } }] },
    }),
  ];
}

const starts = (name: string, namespace?: string) => waiting(name, 'ContainerCreating', namespace);
const fails = (name: string, namespace?: string) => waiting(name, 'ImagePullBackOff', namespace);

describe("k3s' own add-ons", () => {
  const plan = async (objects: readonly Served[], args: object = {}, vars: Record<string, unknown> = {}) =>
    decided(
      k3sAddonsStep,
      { workloads: workloadsOf(objects), nodes: { nodes: [] } },
      (await nodesOf({ vars }))('s1'),
      args,
    );

  it('are named while they start, and awaited on request', async () => {
    const objects = [...starts('traefik'), ...starts('svclb-traefik-1a2b')];
    const decision = await plan(objects);
    expect(decision).toMatchObject({ result: { starting: ['servicelb', 'traefik'], stuck: [] } });
    expect(decision).not.toHaveProperty('warning');
    expect(actionsIn(await plan(objects, { wait: true }))).toHaveLength(1);
  });

  it('that cannot start get a warning, and are not awaited', async () => {
    expect(await plan([...fails('coredns'), ...starts('web', 'shop')], { wait: true })).toMatchObject({
      verdict: 'unchanged',
      result: { stuck: ['coredns'], starting: ['shop/web'], notRunning: [] },
      warning: {
        code: 'ADDON_NOT_RUNNING',
        message: 'k3s add-ons are not running: coredns: the image a cannot be pulled',
      },
    });
  });

  it("are not the user's workloads, which are only named", async () => {
    const decision = await plan(fails('traefik', 'ingress'));
    expect(decision).toMatchObject({
      verdict: 'unchanged',
      result: { stuck: [], notRunning: ['ingress/traefik'] },
    });
    expect(decision).not.toHaveProperty('warning');
  });

  it.each(['workloads', 'nodes'])('are unchecked if the API does not list the %s', async (what) => {
    const observed = {
      workloads: workloadsOf([]),
      nodes: { nodes: [] },
      [what]: { unavailable: '503' },
    };
    expect(decided(k3sAddonsStep, observed, (await nodesOf({}))('s1'), {})).toMatchObject({
      result: { isUnchecked: true },
    });
  });

  it('are still starting while any node imports an archive', async () => {
    const host = (await nodesOf({ agents: ['a1'], vars: { airgap_dir: '/srv' } }))('s1');
    const workloads = workloadsOf(fails('coredns'));
    const running = { kind: 'running', archive: 'a.tar', readBytes: 1, sizeBytes: 2 };
    const planWith = (found: object, args = {}) =>
      decided(
        k3sAddonsStep,
        { workloads, nodes: { nodes: [] }, imports: new Map([['a1', found]]) },
        host,
        args,
      );
    expect(planWith({ kind: 'idle' })).toHaveProperty('warning');
    expect(planWith(running)).not.toHaveProperty('warning');
    expect(planWith(running)).toMatchObject({ result: { starting: ['coredns'] } });

    const awaiting = planWith(running, { wait: true });
    const wait = (awaiting.verdict === 'change' ? awaiting.actions[0] : expect.unreachable()) as Wait;
    expect(wait.holds(workloads)).toBe(true);
    await wait.delay?.update((async () => running) as FactReader['askAgain']);
    expect(wait.holds(workloads)).not.toBe(true);
  });

  it('are not awaited without a network, which is installed later', async () => {
    const vars = { server_config_yaml: 'flannel-backend: none' };
    expect((await plan(starts('coredns'), { wait: true }, vars)).verdict).toBe('unchanged');
    expect(await plan(fails('coredns'), {}, vars)).toMatchObject({
      warning: { fix: expect.stringContaining('install a network plugin') },
    });
  });
});
