import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { stringify } from 'yaml';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { reveal } from '../../../src/core/secrets/secret.ts';
import { describeAction } from '../../../src/engine/actions/action-text.ts';
import type { Task } from '../../../src/engine/play.ts';
import type { AnyStep, HostView, Plan } from '../../../src/engine/step.ts';
import type { OperationInputs } from '../../../src/k3s/inventory/operation-inputs.ts';
import { inputVariables } from '../../../src/k3s/inventory/operation-inputs.ts';
import { defaultInTemplates } from '../../../src/k3s/inventory/variables.ts';
import { summarizeChange } from '../../../src/k3s/operation/summarize-change.ts';
import type { ApiWrite } from '../../../src/kubernetes/api-write.ts';

/** The secret that no plan may show. */
export const password = 'hunter2-hunter2';
export const clusterToken = `K10${'a'.repeat(64)}::server:${password}`;

export interface Nodes {
  readonly servers?: readonly string[];
  readonly agents?: readonly string[];
  readonly vars?: Readonly<Record<string, unknown>>;
  /** Those of the operation that runs the step. */
  readonly inputs?: OperationInputs;
}

/** Hosts of a real inventory, as steps see them: `s1`, `s2` … at 10.0.0.1, 10.0.0.2 …, agents `a1` … at 10.0.1.1 …. */
export async function nodesOf({
  servers = ['s1'],
  agents = [],
  vars = {},
  inputs,
}: Nodes = {}): Promise<(name: string) => HostView> {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-inventory-'));
  try {
    const path = join(folder, 'inventory.yml');
    const hosts = (names: readonly string[], net: number) =>
      Object.fromEntries(names.map((name, index) => [name, { ansible_host: `10.0.${net}.${index + 1}` }]));
    writeFileSync(
      path,
      stringify({
        k3s_cluster: {
          children: { server: { hosts: hosts(servers, 0) }, agent: { hosts: hosts(agents, 1) } },
          vars: { k3s_version: 'v1.33.4+k3s1', ...vars },
        },
      }),
    );
    const fleet = await loadFleet({ sources: [path], defaultOf: defaultInTemplates });
    return (name) => {
      const host = fleet.hosts.get(name);
      if (host === undefined) throw new Error(`no host ${name}`);
      return {
        name,
        groups: host.groups,
        vars: host.vars.with(inputs === undefined ? {} : inputVariables(inputs)),
        fleet,
        searchPath: [],
      };
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

export type AnyPlan = Plan<Record<string, unknown>>;

/** What a step without arguments decides. Without an answer for `space`, everything fits; without `reports`, no host has given one. */
export function decided(
  step: AnyStep,
  observed: Readonly<Record<string, unknown>>,
  host: HostView,
  args: object = {},
): AnyPlan {
  const asked = step.look(args, host);
  const questions = Object.keys(asked)
    .filter((name) => (name !== 'space' && name !== 'reports') || name in observed)
    .sort();
  if (questions.join() !== Object.keys(observed).sort().join())
    throw new Error(
      `the step asks ${questions.join()}, the test answers ${Object.keys(observed).sort().join()}`,
    );
  return step.plan({ ...('reports' in asked && { reports: new Map() }), ...observed }, args, host) as AnyPlan;
}

/** What a person is shown of the actions, in order. */
export function actionsIn(plan: AnyPlan): readonly string[] {
  return plan.verdict === 'change' ? plan.actions.map(describeAction) : [];
}

/** A change as the log reports it. */
export function phraseOf(step: AnyStep, plan: AnyPlan, args: object = {}): string | undefined {
  if (plan.verdict !== 'change') throw new Error(`no change but ${plan.verdict}: ${plan.because}`);
  return summarizeChange({ task: { step } as Task, args, change: plan })?.past;
}

/** Everything of a plan that a person may come to see. */
export function shownOf(plan: AnyPlan): string {
  if (plan.verdict === 'unchanged') return plan.because;
  if (plan.verdict === 'refuse') return `${plan.because}\n${plan.fix}`;
  return [plan.because, inspect(plan.diff, { depth: 9, maxStringLength: null }), ...actionsIn(plan)].join(
    '\n',
  );
}

/** The file that a plan writes at a path. */
export function writtenBy(plan: AnyPlan, path: string): { readonly text: string; readonly mode: string } {
  const write =
    plan.verdict === 'change'
      ? plan.actions.find((action) => action.kind === 'write' && action.path === path)
      : undefined;
  if (
    write?.kind !== 'write' ||
    write.content instanceof Uint8Array ||
    (typeof write.content === 'object' && 'fact' in write.content)
  )
    throw new Error(`${path} is not written; actions: ${actionsIn(plan).join(', ')}`);
  return { text: reveal(write.content), mode: `${write.mode} ${write.owner}:${write.group}` };
}

/** The scripts that a plan runs. */
export function scriptsIn(plan: AnyPlan): string {
  return plan.verdict === 'change'
    ? plan.actions.map((action) => (action.kind === 'run' ? action.script.text : '')).join('\n')
    : '';
}

/** The writes of a plan's requests, in order. */
export function writesIn(plan: AnyPlan): readonly ApiWrite[] {
  const actions = plan.verdict === 'change' ? plan.actions : [];
  return actions.flatMap((action) => (action.kind === 'request' ? action.writes.flat() : []));
}

/** The plan once its own foresight has come true: what the engine finds when it looks again. */
export function settled(
  step: AnyStep,
  observed: Readonly<Record<string, unknown>>,
  host: HostView,
  args: object = {},
): AnyPlan {
  const plan = decided(step, observed, host, args);
  if (plan.verdict !== 'change') throw new Error(`no change but ${plan.verdict}: ${plan.because}`);
  return decided(step, { ...observed, ...plan.after }, host, args);
}
