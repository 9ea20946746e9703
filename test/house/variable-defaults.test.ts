import { expect, test } from 'vitest';
import { k3sVariables } from '../../src/k3s/inventory/variables.ts';
import { linesIn } from './source-lines.ts';

const withDefault = Object.entries(k3sVariables).filter(([, variable]) => variable.default !== undefined);

/** Ansible's modules have their own defaults, also for an argument with the name of a variable. */
const sources = linesIn('src', /^(?!src\/ansible\/|src\/k3s\/inventory\/\w+-variables\.ts).*\.ts$/);

test("fleet's playbooks read a variable that has a default with lookup('setting')", () => {
  const names = withDefault.map(([name]) => name).join('|');
  const read = new RegExp(String.raw`(?:\{\{|when:).*(?<![\w.'])(?:${names})\b`);
  const lines = linesIn('playbooks', /\.yml$/);
  expect(lines.length).toBeGreaterThan(500);
  expect(lines.filter((line) => read.test(line))).toEqual([]);
});

test('no source file states the default of a variable again', () => {
  const found = withDefault.flatMap(([name, { default: value }]) => {
    const text = String(value).replace(/[.*+?()[\]]/g, '\\$&');
    if (text === '' || typeof value === 'boolean') return [];
    // `api_port` also matches `apiPort`.
    const fallback = String.raw`${name.replaceAll('_', '_?')}.*(?:\?\?|\|\||(?<![=!<>])=|Default:?) \[?'?${text}(?![\w/])`;
    const pattern = new RegExp(String(value).startsWith('https:') ? text : fallback, 'i');
    return sources.filter((line) => pattern.test(line) && !line.includes('const officialInstallUrl'));
  });
  expect(found).toEqual([]);
});

test('source files leave the type and default of a variable to its entry', () => {
  const names = Object.keys(k3sVariables).join('|');
  const read = new RegExp(String.raw`(?:values|SettingValues\(\w+\))\.(?!has)\w+\('(?:${names})'`);
  // settings.ts must know whether `api_port` is set. techno-tim's playbook has other defaults.
  const exempt = /^src\/k3s\/inventory\/(?:settings\.ts|techno-tim\/)/;
  expect(sources.filter((line) => read.test(line) && !exempt.test(line))).toEqual([]);
});
