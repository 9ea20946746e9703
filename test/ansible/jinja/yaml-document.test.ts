import { describe, expect, test } from 'vitest';
import { readYamlDocument } from '../../../src/ansible/jinja/yaml-document.ts';
import { SourceText } from '../../../src/core/source-text.ts';

const read = (text: string) => readYamlDocument(new SourceText('a.yml', text));

describe('a YAML document', () => {
  // The values are those of PyYAML 6.0.
  test.each<[string, string, unknown]>([
    ['of two merge keys the last wins', 'a: &a {x: 1}\nb: &b {x: 2}\nc: {<<: *a, <<: *b}', { x: 2 }],
    ['of a list of merged dicts the first wins', 'a: &a {x: 1}\nb: &b {x: 2}\nc: {<<: [*a, *b]}', { x: 1 }],
    ['its own keys win over merged ones', 'a: &a {x: 1, y: 1}\nc: {x: 3, <<: *a}', { x: 3, y: 1 }],
    ['an alias means the last anchor before it', 'a: &a 1\nb: &a 2\nc: *a\nd: &a 3', 2],
    ['a quoted << is a key', 'c: {"<<": 1}', { '<<': 1 }],
  ])('%s', (_, text, c) => {
    const { root, errors } = read(text);
    expect(errors).toEqual([]);
    expect(root?.entries?.find(({ key }) => key === 'c')?.node.value).toEqual(c);
  });

  test('knows the place of every key and value', () => {
    const [entry] = read('\n- name:\n    - one\n').root?.items?.[0]?.entries ?? [];
    expect(entry?.keyPlace).toEqual({ file: 'a.yml', line: 2, column: 3 });
    expect(entry?.node.items?.[0]?.place).toEqual({ file: 'a.yml', line: 3, column: 7 });
  });

  test.each([
    ['tabs', 'a: |\n  {% if x %}\nb:\n\tc: 1', 4, 'not YAML: Tabs are not allowed as indentation', /^Indent/],
    ['a fence of Markdown', '```yaml\na: |\n  {% if x %}\n```', 1, /^not YAML/, /Markdown/],
    [
      'a backslash in a letter of Shift-JIS',
      'a: "\udc83\\ \udc83"',
      1,
      /^the file is not saved as UTF-8/,
      /UTF-8/,
    ],
  ])('says once what to do about %s', (_, text, line, message, fix) => {
    const { errors } = read(text);
    expect(errors).toEqual([
      expect.objectContaining({
        message: expect.stringMatching(message),
        fix: expect.stringMatching(fix),
        where: expect.objectContaining({ line }),
      }),
    ]);
  });

  test.each([
    ['a: &a [*a]', 'the alias "*a" contains itself'],
    ['a: {<<: 1}', 'only a dict can be merged with "<<"'],
    ['a: {{ b }}', 'a list or dict cannot be a key'],
    ['a: !nope x', 'the tag "!nope" is not supported here'],
  ])('%j is an error', (text, message) => {
    expect(read(text).errors).toMatchObject([{ message, where: { line: 1 } }]);
  });
});
