import { loadFleet } from '../../../../src/ansible/inventory/load-fleet.ts';
import { compilePlaybook } from '../../../../src/ansible/playbook/compile.ts';
import { readArguments } from '../../../../src/ansible/steps/read-arguments.ts';
import { asFleetErrors } from '../../../../src/core/errors.ts';
import { Redactor } from '../../../../src/core/secrets/secret.ts';
import { raw } from '../../../../src/core/shell.ts';
import type { StampedEvent } from '../../../../src/engine/event.ts';
import type { Fact } from '../../../../src/engine/fact.ts';
import type { Fleet } from '../../../../src/engine/fleet.ts';
import { accessTo } from '../../../../src/engine/hosts/access.ts';
import type { Play } from '../../../../src/engine/play.ts';
import { openRun } from '../../../../src/engine/run/run.ts';
import type { RunOptions } from '../../../../src/engine/run/run-options.ts';
import { allSteps, stepNamed } from '../../../../src/k3s/all-steps/step-library.ts';
import { ansibleStatuses, type Report } from '../outcome.ts';
import { mounted, playbookDirectory, playbookPath } from './paths.ts';

/** The node runs fleet too. It must pass for another machine, because the tasks of the control node are never batched. */
const elsewhere: Fact<boolean> = { key: 'test:control-node', sh: raw(':'), parse: () => false };

/** Runs the playbook against this machine, by SSH. */
export async function runFleet(options: Pick<RunOptions, 'oneByOne'>): Promise<Report> {
  const fleet = await loadFleet({
    sources: [`${mounted.harness}/inventory.yml`],
    playbookFolder: playbookDirectory,
  });
  let plays: readonly Play[];
  try {
    plays = await compile(fleet, (folder) => fleet.beside(folder));
  } catch (thrown) {
    return {
      statuses: {},
      messages: {},
      result: 'refused',
      errors: asFleetErrors(thrown).map(({ message }) => message),
    };
  }
  const events: StampedEvent[] = [];
  const open = accessTo(fleet, {});
  const run = openRun({
    ...options,
    command: 'play',
    fleet,
    plays,
    open: { ...open, isControlNode: (name) => name === 'localhost' || elsewhere },
    checkArgs: readArguments,
    emit: (event) => void events.push(event),
    redactor: new Redactor(),
    signal: new AbortController().signal,
  });
  try {
    const { failed } = await run.apply();
    return reportOf(events, failed.size > 0 ? 'failed' : 'succeeded');
  } finally {
    await run.close();
    await open.close();
  }
}

function compile(fleet: Fleet, fleetBeside: (folder: string) => Promise<Fleet>): Promise<readonly Play[]> {
  return compilePlaybook(playbookPath, {
    fleet,
    scope: fleet.vars,
    steps: { allSteps, stepNamed },
    fleetBeside,
    extraVars: {},
  });
}

function reportOf(events: readonly StampedEvent[], result: Report['result']): Report {
  const statuses: Record<string, string[]> = {};
  const messages: Record<string, unknown[]> = {};
  const errors: string[] = [];
  for (const event of events) {
    if (event.kind === 'message') messages[event.task] = [...(messages[event.task] ?? []), event.text];
    if (event.kind === 'run-failed' || event.kind === 'host-failed') errors.push(event.error.message);
    if (event.kind !== 'task-finished') continue;
    const name = event.task === 'Gather facts' ? 'Gathering Facts' : event.task;
    statuses[name] = [...(statuses[name] ?? []), ansibleStatuses[event.status]];
    if (event.error !== undefined) errors.push(`${name}: ${event.error.message}`);
  }
  const roundTrips = events.find((event) => event.kind === 'run-finished')?.hosts.node?.roundTrips;
  return { statuses, messages, result, errors, roundTrips };
}
