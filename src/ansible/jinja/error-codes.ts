import { declareError } from '../../core/declare-error.ts';
import type { LookAlike } from '../../core/look-alikes.ts';

const syntaxFixes = {
  fence: 'Remove the lines with ```, which belong to Markdown.',
  tab: 'Indent with spaces: YAML does not allow tabs.',
  'template file':
    'The file looks like a template of a YAML file: render it first, or put templates into values only.',
  'unquoted template': 'Put quotes around a value that starts with "{{".',
  'unquoted value': 'Put quotes around the whole value.',
  'nested mapping': 'Put quotes around a value with ": " in it, or correct the indentation.',
  indentation: 'Check the indentation of this line and the one above.',
  unknown: 'Correct the line.',
} as const;

/** The likely cause of a syntax error. */
export type YamlMistake = keyof typeof syntaxFixes;

/** The result of a check that is reported under several codes, such as `firstNonUtf8Byte`. */
export interface Diagnosis {
  readonly message: string;
  readonly fix?: string;
}

export const yamlMalformed = declareError('YAML_SYNTAX', {
  explanation: 'An inventory or a file of variables is not valid YAML.',
  message: ({ reason }: { reason: string; mistake: YamlMistake }) => `not YAML: ${reason}`,
  fix: ({ mistake }) => syntaxFixes[mistake],
  example: { reason: 'All mapping items must start at the same column', mistake: 'indentation' },
});

export const yamlSeveralDocuments = declareError('YAML_SEVERAL_DOCUMENTS', {
  explanation: 'A file that must be one YAML document has a second one.',
  message: 'the file holds more than one YAML document',
  fix: ({ hasFence }: { hasFence: boolean }) =>
    hasFence ? syntaxFixes.fence : 'Remove the second "---", or split the file.',
  example: { hasFence: false },
});

const correctValue = 'Correct the value, or put quotes around it.';

export const yamlTagUnsupported = declareError('YAML_VALUE', {
  explanation:
    'A YAML value cannot be read, for example because of an unknown tag or alias, or the encoding of the file.',
  message: ({ tag }: { tag: string }) => `the tag "${tag}" is not supported here`,
  fix: correctValue,
  example: { tag: '!secret' },
});

export const yamlKeyNotScalar = yamlTagUnsupported.variant({
  message: 'a list or dict cannot be a key',
  fix: 'Put quotes around a value that starts with "{{" or "{".',
});

export const yamlAliasUnresolved = yamlTagUnsupported.variant({
  message: ({ anchor, isRecursive }: { anchor: string; isRecursive: boolean }) =>
    isRecursive ? `the alias "*${anchor}" contains itself` : `there is no anchor "&${anchor}"`,
  fix: correctValue,
  example: { anchor: 'defaults', isRecursive: false },
});

export const yamlNotUtf8 = yamlTagUnsupported.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: {
    message:
      'the file is not saved as UTF-8: there is the byte 0xE9, which is "é" in Windows\' ANSI encoding',
    fix: 'Save the file as UTF-8, for example: iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW',
  },
});

export const yamlMergeInvalid = yamlTagUnsupported.variant({
  message: 'only a dict can be merged with "<<"',
  fix: correctValue,
});

export const yamlTooDeep = yamlMalformed.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: { message: 'the YAML is nested more than 200 levels deep', fix: 'Use fewer levels.' },
});

export const yamlTooManyValues = yamlTagUnsupported.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: { message: 'the YAML has more than 1000000 keys and list items', fix: 'Split the file.' },
});

export const yamlLookAlike = yamlMalformed.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: {
    message: 'there is a no-break space (U+00A0) in this line, which YAML reads as a part of a key or value',
    fix: 'Replace it with a regular space.',
  },
});

export const yamlDuplicateKey = declareError('YAML_DUPLICATE_KEY', {
  explanation: 'A YAML mapping has the same key twice. As in Ansible, the last value is used.',
  message: ({ key }: { key: string }) => `'${key}' is written twice in one mapping`,
  fix: 'Remove one of the two: the last one wins.',
  example: { key: 'k3s_version' },
});

export const yamlEmptyBlock = declareError('YAML_EMPTY_BLOCK', {
  explanation: 'The lines after "|" or ">" are not indented, so YAML reads them as separate keys.',
  message: ({ key, following }: { key: string; following: string }) =>
    `"${key}" is an empty string, and "${following}" below it is a separate variable`,
  fix: ({ key }) => `Indent the lines that belong to "${key}" deeper than it, or remove the "|".`,
  example: { key: 'server_config_yaml', following: 'disable' },
});

export const oddCharacter = declareError('ODD_CHARACTER', {
  explanation:
    'An unquoted value begins or ends with a typographic quote, a non-ASCII space or an invisible character.',
  message: ({ key, lookAlike }: { key: string; lookAlike: LookAlike }) =>
    `the value of "${key}" has ${lookAlike.what} at its start or end, which becomes part of the value`,
  fix: ({ lookAlike }) => `${lookAlike.fix} If it is intended, put quotes around the value.`,
  example: {
    key: 'api_endpoint',
    lookAlike: { at: 0, what: 'a zero-width space (U+200B)', fix: 'Remove it.' },
  },
});
