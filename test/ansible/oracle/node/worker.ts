/** Runs inside the node. For each RunRequest on stdin it resets the node, runs the playbook and prints the Outcome. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Outcome, Report, Runner, RunRequest } from '../outcome.ts';
import { mounted, playbookPath } from './paths.ts';
import { runAnsible } from './run-ansible.ts';
import { runFleet } from './run-fleet.ts';
import { snapshot, unitStates } from './snapshot.ts';

function run(runner: Runner): Promise<Report> {
  if (runner === 'fleet') return runFleet({});
  return runner === 'one-by-one' ? runFleet({ oneByOne: true }) : runAnsible(runner);
}

process.umask(0o022);
execFileSync('sh', [`${mounted.harness}/prepare.sh`]);
const pristine = snapshot();

for await (const line of createInterface({ input: process.stdin })) {
  const { runner, playbook } = JSON.parse(line) as RunRequest;
  const hasUnits = /demo-(?:old|new|daemon|virtual)/.test(playbook);
  writeFileSync(playbookPath, playbook);
  const report = await run(runner);
  const after = snapshot();
  const changes = [...new Set([...pristine.keys(), ...after.keys()])]
    .filter((name) => pristine.get(name) !== after.get(name))
    .map((name) => [name, after.get(name) ?? 'removed']);
  const outcome: Outcome = {
    ...report,
    state: Object.fromEntries([...changes, ...(hasUnits ? unitStates() : [])]),
  };
  execFileSync('sh', [`${mounted.harness}/reset.sh`, hasUnits ? 'units' : '']);
  const left = [...snapshot()].find(([name, value]) => pristine.get(name) !== value);
  if (left !== undefined)
    throw new Error(`reset.sh has not restored ${left[0]} after this playbook:\n${playbook}`);
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}
process.exit();
