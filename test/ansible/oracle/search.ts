/** `npm run oracle`: compares fleet with its references on generated playbooks, or on files. See README.md. */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { type Difference, describeDifference, differencesFrom, type Reference } from './compare.ts';
import { playbookOf } from './generator/playbook.ts';
import { OracleNode } from './oracle-node.ts';
import { shrink } from './shrink.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
    count: { type: 'string', default: '2000' },
    only: { type: 'string' },
    shrink: { type: 'boolean', default: false },
    unconfirmed: { type: 'boolean', default: false },
    prefetch: { type: 'boolean', default: false },
  },
});

const references = (['ansible', 'one-by-one'] as const).filter((name) => (flags.only ?? name) === name);
if (references.length === 0) throw new Error(`--only takes ansible or one-by-one, not ${flags.only}`);

/** Seeds, and paths of playbooks. */
const sources: readonly string[] =
  positionals.length > 0
    ? positionals
    : Array.from({ length: Number(flags.count) }, (_, index) => String(Number(flags.from) + index));

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function report(
  node: OracleNode,
  title: string,
  playbook: string,
  reference: Reference,
  found: readonly Difference[],
): Promise<void> {
  const compare = async (text: string, confirms: boolean): Promise<readonly Difference[]> =>
    differencesFrom(reference, node, text, await node.run('fleet', text), confirms);
  const stillDiffers = async (text: string): Promise<boolean> =>
    (await compare(text, false)).some(({ at }) => at === found[0]?.at);
  const shown = flags.shrink ? await shrink(playbook, stillDiffers) : playbook;
  const differences = flags.shrink ? await compare(shown, !flags.unconfirmed) : found;
  print(`---\n# ${title} differs from ${reference}`);
  for (const difference of differences) print(`#   ${describeDifference(difference)}`);
  for (const runner of ['fleet', reference === 'ansible' ? '2.18-forked' : reference] as const)
    for (const error of (await node.run(runner, shown)).errors)
      print(`# ${runner} reports ${JSON.stringify(error)}`);
  print(shown);
}

const node = await OracleNode.start();
const totals = { playbooks: 0, differing: 0, agreeingInARow: 0, stoppedByAFailure: 0, statuses: 0 };
try {
  for (const source of sources) {
    const playbook = /^\d+$/.test(source) ? playbookOf(Number(source)) : readFileSync(source, 'utf8');
    const outcome = await node.run(flags.prefetch ? '2.18-forked' : 'fleet', playbook);
    let agrees = true;
    for (const reference of flags.prefetch ? [] : references) {
      const found = await differencesFrom(reference, node, playbook, outcome, !flags.unconfirmed);
      if (found.length > 0) await report(node, source, playbook, reference, found);
      agrees &&= found.length === 0;
    }
    totals.playbooks += 1;
    totals.differing += agrees ? 0 : 1;
    totals.agreeingInARow = agrees && !flags.prefetch ? totals.agreeingInARow + 1 : 0;
    totals.stoppedByAFailure += outcome.result === 'succeeded' ? 0 : 1;
    totals.statuses += Object.values(outcome.statuses).flat().length;
    if (totals.playbooks % 50 === 0 || totals.playbooks === sources.length)
      process.stderr.write(`${sources[0]} to ${source}: ${JSON.stringify(totals)}\n`);
  }
} finally {
  await node.stop();
}
process.exitCode = totals.differing === 0 ? 0 : 1;
