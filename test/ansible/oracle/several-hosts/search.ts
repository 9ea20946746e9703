/** `npm run oracle:hosts`: compares fleet with Ansible on generated playbooks for several hosts. See ../README.md. */
import { parseArgs } from 'node:util';
import { privateRun } from '../../../engine/run-here.ts';
import { argumentsOf } from '../../compat/playbooks/by-ansible.ts';
import type { HostKind } from '../../compat/playbooks/by-fleet.ts';
import { writeCase } from '../../compat/playbooks/case-folder.ts';
import { filesOf } from '../../compat/playbooks/playbook-case.ts';
import { CachedAnsible } from './cached-ansible.ts';
import { type Difference, describeDifference } from './compare.ts';
import { effectFiles } from './effect-order.ts';
import { scenarioOf } from './generator/playbook.ts';
import { caseOf, type Scenario } from './scenario.ts';
import { shrink } from './shrink.ts';
import { hostKinds, type Trial, trialOf } from './trial.ts';

const { values: flags } = parseArgs({
  options: {
    from: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
    count: { type: 'string', default: '100' },
    only: { type: 'string' },
    prefetch: { type: 'boolean', default: false },
    shrink: { type: 'string' },
    save: { type: 'string' },
  },
});

const kinds = hostKinds.filter((kind) => (flags.only ?? kind) === kind);
if (kinds.length === 0) throw new Error(`--only takes ${hostKinds.join(' or ')}, not ${flags.only}`);

function integer(text: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`${text} is not a whole number`);
  return Number(text);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

interface Finding extends Trial {
  readonly hostKind: HostKind;
  readonly first: Difference;
}

async function findingOf(scenario: Scenario, among: readonly HostKind[]): Promise<Finding | undefined> {
  const one = caseOf(scenario);
  const expected = await ansible.play(one);
  for (const hostKind of among) {
    const trial = await trialOf(one, expected, namespace, hostKind);
    const [first] = trial.differences;
    if (first !== undefined) return { ...trial, hostKind, first };
  }
  return undefined;
}

/** @returns whether all seeds agree */
async function search(from: number, count: number): Promise<boolean> {
  let differing = 0;
  for (let seed = from; seed < from + count; seed += 1) {
    if (flags.prefetch) await ansible.play(caseOf(scenarioOf(seed)));
    const found = flags.prefetch ? undefined : await findingOf(scenarioOf(seed), kinds);
    if (found !== undefined) {
      differing += 1;
      print(`${seed} ${found.hostKind} ${describeDifference(found.first)}`);
    }
    if ((seed - from + 1) % 50 === 0 || seed === from + count - 1)
      process.stderr.write(`${from} to ${seed}: ${flags.prefetch ? 'cached' : `${differing} differ`}\n`);
  }
  return differing === 0;
}

/** @returns whether the seed agrees */
async function printSmallest(seed: number): Promise<boolean> {
  const original = await findingOf(scenarioOf(seed), kinds);
  if (original === undefined) {
    print(`${seed} agrees`);
    return true;
  }
  let found = original;
  const smallest = await shrink(scenarioOf(seed), async (smaller) => {
    const { refused } = await ansible.play(caseOf(smaller));
    if (refused && original.first.kind !== 'refused') return false;
    const again = await findingOf(smaller, [original.hostKind]);
    if (again?.first.kind !== original.first.kind) return false;
    found = again;
    return true;
  });
  const one = caseOf(smallest);
  for (const [path, text] of Object.entries(filesOf(one)))
    if (text !== '' && !(path in effectFiles)) print(`--- ${path}\n${text.trimEnd()}`);
  print(`--- ansible-playbook ${argumentsOf(one).join(' ')}\n${seed} differs as ${found.hostKind}`);
  for (const difference of found.differences) print(`  ${describeDifference(difference)}`);
  for (const error of found.errors) print(`  fleet reports ${error}`);
  if (flags.save !== undefined) writeCase(flags.save, one);
  return false;
}

let endNamespace = async (): Promise<void> => {};
const namespace = await privateRun((end) => {
  endNamespace = end;
});
const ansible = new CachedAnsible();
try {
  const agrees = await (flags.shrink === undefined
    ? search(integer(flags.from), integer(flags.count))
    : printSmallest(integer(flags.shrink)));
  process.exitCode = agrees ? 0 : 1;
} finally {
  ansible.stop();
  await endNamespace();
}
