import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { allSteps } from '../../src/k3s/all-steps/step-library.ts';

/** Code asks a step for its declarations (`nodeEffect`, `k3s`, `module`), because a name proves nothing about a step. */

const root = resolve(import.meta.dirname, '../..');
const sources = new Map(
  ['src', 'scripts']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) =>
        join(folder, file),
      ),
    )
    .filter((file) => file.endsWith('.ts'))
    .map((file) => [file.replaceAll('\\', '/'), readFileSync(join(root, file), 'utf8')]),
);

/** Migrations read what older steps have written. */
const migrations = ['src/gitops/saved-plan/format-1.ts'];

const names = allSteps.flatMap(({ name, aliases = [] }) => [name, ...aliases]).concat('include_vars');
const k3sNames = allSteps.filter(({ k3s }) => k3s !== undefined).map(({ name }) => name);

/** An expression that holds a step's name: `step`, `event.step`, `task.step.name`, `stepName`. */
const stepName = String.raw`[\w.?]*\b(?:step(?:\??\.name)?|stepName)\b`;
const anyName = `['"\`](?:${names.join('|')})['"\`]`;

const comparisons = [
  String.raw`(?:${stepName}|\bname) [!=]== ${anyName}`,
  `${anyName} [!=]== ${stepName}`,
  String.raw`switch \(${stepName}\)`,
  // Lists, tables and patterns of names.
  String.raw`\.(?:has|includes|indexOf|test|exec)\(${stepName}(?: \?\? '')?\)(?<!\.includes\(step\))`,
  String.raw`\[[^\]]*${anyName}[^\]]*\]\.includes\(${stepName}`,
  // `defaults` holds the `module_defaults` of a playbook.
  String.raw`\w\[${stepName}\](?<!defaults\[step\.name\])`,
  String.raw`${stepName}\??\.(?:startsWith|endsWith|match|includes)\(`,
  // The name of a step that is imported.
  String.raw`\b[a-z]\w*Step\.name\b`,
  // Names of k3s steps mean nothing else, wherever they appear.
  `(?<!name: )['"](?:${k3sNames.join('|')})['"]|['"/^]k3s_['"/(]`,
].map((pattern) => new RegExp(pattern, 'g'));

function comparisonsIn(source: string): string[] {
  const code = source.replace(/\/\*\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '');
  return comparisons.flatMap((pattern) => code.match(pattern) ?? []);
}

/** A row of the table of folders in docs/architecture.md. */
const featureOf = (file: string) => /^src\/(?:(?:k3s|engine)\/)?[\w-]+\//.exec(file)?.[0];

/** Whether a file of the same feature defines the step that the text names. */
function isOwnFeature(file: string, text: string): boolean {
  const exported = /\b([a-z]\w*Step)\.name/.exec(text)?.[1];
  const definition = exported === undefined ? `name: ${/'\w+'/.exec(text)},` : `export const ${exported} `;
  return [...sources].some(
    ([other, source]) => featureOf(other) === featureOf(file) && source.includes(definition),
  );
}

test('no code compares the name of a step outside of its feature', () => {
  const found = [...sources]
    // The examples of errors name steps.
    .filter(([file]) => !migrations.includes(file) && !file.endsWith('error-codes.ts'))
    .flatMap(([file, source]) =>
      comparisonsIn(source)
        .filter((text) => !isOwnFeature(file, text))
        .map((text) => `${file}: ${text}`),
    );
  expect(found).toEqual([]);
});

test.each([
  "step === 'k3s_service'",
  "task.step.name !== 'debug'",
  "'reboot' === event.step",
  "steps.some(({ name }) => name === 'reboot')",
  'switch (end.step) {',
  'commands.has(end.step)',
  'keepsFloats.has(step.name)',
  "['command', 'shell'].includes(step)",
  "/^(?:fail|assert)$/.test(error.step ?? '')",
  'effects[step.name]',
  "step.startsWith('my_')",
  "name.startsWith('k3s_')",
  "const cures = ['k3s_manifests']",
  'results.get(k3sDnsStep.name)',
])('%s is found', (code) => {
  expect(comparisonsIn(code)).not.toEqual([]);
});

test("fleet's own k3s steps are marked as such, and no other step is", () => {
  expect(k3sNames).toEqual(allSteps.map(({ name }) => name).filter((name) => name.startsWith('k3s_')));
});
