import { isAlias, isMap, isScalar, isSeq, type Node, Scalar } from 'yaml';
import { readYaml } from '../../../ansible/jinja/yaml-read.ts';
import { nearest } from '../../../core/nearest.ts';
import { configOf } from '../../rules/config-text.ts';
import type { SettingProblem } from '../../rules/setting-problem.ts';
import { typographicIn } from '../../rules/typographic.ts';
import { misplacedConfigs } from './registry-endpoints.ts';

/** The expected type of a YAML node. */
type Shape =
  | { readonly is: 'text' }
  | { readonly is: 'truth' }
  | { readonly is: 'texts'; readonly example: string }
  /** A mapping with any keys. */
  | { readonly is: 'each'; readonly of: Shape; readonly example: string }
  | { readonly is: 'keys'; readonly of: Readonly<Record<string, Shape>> };

const text: Shape = { is: 'text' };
const auth: Shape = {
  is: 'keys',
  of: { username: text, password: text, auth: text, identity_token: text },
};

/** @see https://docs.k3s.io/installation/private-registry#registries-configuration-file */
const registries: Shape = {
  is: 'keys',
  of: {
    mirrors: {
      is: 'each',
      example: 'docker.io: {endpoint: [https://mirror.example.org]}',
      of: {
        is: 'keys',
        of: {
          endpoint: { is: 'texts', example: '[https://mirror.example.org]' },
          rewrite: { is: 'each', of: text, example: '"^library/(.*)": "mirror/$1"' },
        },
      },
    },
    configs: {
      is: 'each',
      example: 'registry.example.org: {auth: {username: USER, password: PASSWORD}}',
      of: {
        is: 'keys',
        of: {
          auth,
          tls: {
            is: 'keys',
            of: { ca_file: text, cert_file: text, key_file: text, insecure_skip_verify: { is: 'truth' } },
          },
        },
      },
    },
    auths: { is: 'each', of: auth, example: 'registry.example.org: {username: USER, password: PASSWORD}' },
  },
};

/**
 * Finds errors in registries.yaml that stop k3s from starting. k3s ignores unknown keys, which are warnings unless they look like
 * a typo. Messages name keys and hosts but no other values, because these can be passwords.
 */
export function registriesProblems(written: string): readonly SettingProblem[] {
  const { root, findings } = readYaml(written);
  if (root === null || findings.length > 0) return [];
  const problems = problemsIn(root, registries, []);
  return problems.some(({ isFatal }) => isFatal) ? problems : [...problems, ...keyProblems(root, written)];
}

/** Warnings, because the entry does apply if containerd falls back to the registry itself. */
function keyProblems(root: Node, written: string): readonly SettingProblem[] {
  const configs = isMap(root) ? root.get('configs', true) : undefined;
  const keys = isMap(configs) ? configs.items.map(({ key }) => key).filter(isScalar) : [];
  return misplacedConfigs(configOf(written)).map(({ written: name, sections, endpoint }) => ({
    ...located(['configs', name], keys.find(({ value }) => value === name) ?? root),
    because: `does not apply to the endpoint ${endpoint}, which is contacted without its ${sections.join(' and ')} settings`,
    fix: `Its key must be "${endpoint}": k3s looks up configs by the host and port of each endpoint.`,
    isFatal: false,
  }));
}

function problemsIn(node: Node | null, shape: Shape, path: readonly string[]): readonly SettingProblem[] {
  const problem = (because: string, fix: string): readonly SettingProblem[] => [
    { ...located(path, node), because, fix, isFatal: true },
  ];
  // An empty value is the same as none.
  if (node === null || isAlias(node) || isNothing(node)) return [];
  if (shape.is === 'text') return isScalar(node) ? [] : problem('must be a string', 'Write a single string.');
  if (shape.is === 'truth') {
    return isScalar(node) && isPlain(node) && /^(?:y|yes|true|on|n|no|false|off)$/i.test(String(node.value))
      ? []
      : problem('must be true or false, without quotes', 'Write true or false.');
  }
  if (shape.is === 'texts') {
    if (!isSeq(node)) return problem('must be a list', `Write a list: ${shape.example}.`);
    return node.items.flatMap((item) => problemsIn(item as Node | null, text, path));
  }
  if (!isMap(node)) {
    const { example } = shape.is === 'each' ? shape : { example: Object.keys(shape.of).join(', ') };
    return problem(
      isScalar(node) && !/:\s/.test(String(node.value)) && path.length > 0
        ? 'must be a mapping: perhaps a colon is missing'
        : 'must be a mapping',
      shape.is === 'each' ? `Write for example ${example}.` : `It can have the keys ${example}.`,
    );
  }
  return node.items.flatMap(({ key, value }): readonly SettingProblem[] => {
    const name = isScalar(key) ? String(key.value) : '';
    const below = [...path, name];
    if (shape.is === 'each') return problemsIn(value as Node | null, shape.of, below);
    const known = Object.hasOwn(shape.of, name) ? shape.of[name] : undefined;
    if (known !== undefined) return problemsIn(value as Node | null, known, below);
    const near = nearest(typographicIn(name)?.correct.trim() ?? name, Object.keys(shape.of));
    const keys = Object.keys(shape.of).join(', ');
    return [
      {
        ...located(below, key as Node | null),
        because: `is unknown to k3s, which ignores it: valid keys here are ${keys}`,
        fix: near === undefined ? 'Remove it, or move it to the right section.' : `Did you mean ${near}?`,
        isFatal: near !== undefined,
      },
    ];
  });
}

function located(
  path: readonly string[],
  node: Node | null,
): Pick<SettingProblem, 'name' | 'setting' | 'at'> {
  const name = path.join('.');
  return { name, setting: name || 'the text', at: { in: 'registries', index: node?.range?.[0] ?? 0 } };
}

function isPlain({ type }: Scalar): boolean {
  return type === undefined || type === Scalar.PLAIN;
}

function isNothing(node: Node): boolean {
  return isScalar(node) && isPlain(node) && /^(?:|~|null)$/i.test(String(node.value ?? ''));
}
