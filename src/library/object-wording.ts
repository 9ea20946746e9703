import {
  dictBelowGroup,
  groupSkipped,
  hostNotDict,
  inventoryPlugin,
  sectionAtTopLevel,
  sectionNotDict,
  templateFailed,
  templateLimit,
  templateLoop,
  templateSyntax,
  templateUndefined,
  variableBelowGroup,
} from '../ansible/inventory/error-codes.ts';
import type { Declaration } from '../core/declare-error.ts';
import type { Problem } from '../core/errors.ts';
import { visible } from '../core/terminal-text.ts';
import {
  configYamlInvalid,
  hostnameInvalid,
  inventoryEmpty,
  serverGroupEmpty,
  variableMistyped,
  vaultTagMissing,
  versionMissing,
} from '../k3s/inventory/error-codes.ts';
import { exampleValueOf } from '../k3s/inventory/variable-check.ts';
import { versionIsNumber } from '../k3s/rules/error-codes.ts';
import { exampleVersion } from '../k3s/rules/example-version.ts';

type Texts = Partial<Pick<Problem, 'message' | 'fix'>>;
type Rewording = (problem: Problem) => Texts | undefined;

function rewording<Details>(
  declaration: Declaration<string, Details>,
  texts: (details: Details, problem: Problem) => Texts,
): Rewording {
  return (problem) => {
    const details = declaration.detailsOf(problem);
    return details === undefined ? undefined : texts(details, problem);
  };
}

const markAsPlain = 'If the string is not a template, wrap it in plain(), which fleet-k3s exports.';

const orPlain = (_details: unknown, { fix }: Problem): Texts => ({ fix: `${fix} ${markAsPlain}` });

const sectionExamples: Readonly<Record<string, string>> = {
  hosts: 'Pass an object with a key for each host: hosts: { node1: {}, node2: {} }.',
  children: 'Pass an object with a key for each group: children: { server: {}, agent: {} }.',
  vars: 'Pass an object with a key for each variable: vars: { ansible_user: "debian" }.',
};

/** The errors whose declared texts speak of YAML or of files. */
const rewordings: readonly Rewording[] = [
  rewording(templateSyntax, () => ({ fix: `Correct the template. ${markAsPlain}` })),
  rewording(templateUndefined, orPlain),
  rewording(templateFailed, orPlain),
  rewording(templateLimit, orPlain),
  rewording(templateLoop, orPlain),
  rewording(sectionNotDict, ({ section }) => ({ fix: sectionExamples[section] })),
  rewording(hostNotDict, ({ host }) => ({
    fix: `Pass an object of variables: ${JSON.stringify(host)}: { ansible_host: "192.0.2.11" }.`,
  })),
  rewording(groupSkipped, ({ isTopLevel }) => ({
    fix: isTopLevel
      ? 'Pass a group as { hosts: { node1: {} } }. Variables for all hosts belong in all.vars.'
      : 'Pass a group as { hosts: { node1: {} } }, or remove the key.',
  })),
  rewording(variableBelowGroup, ({ key, group }) => ({
    message: `"${key}" directly in group "${group}" is ignored: a variable belongs in its vars`,
    fix: `Move it into the object vars of "${group}".`,
  })),
  rewording(dictBelowGroup, ({ group, isGroup, near }, { fix }) => ({
    fix:
      isGroup || near === undefined
        ? `Move it into the object ${isGroup ? 'children' : 'hosts, children or vars'} of "${group}".`
        : fix,
  })),
  rewording(sectionAtTopLevel, ({ section }) => ({
    message: `"${section}" is a key of the inventory itself, so it is read as a group named "${section}"`,
    fix: `Move it into a group: { all: { ${section}: { … } } }.`,
  })),
  rewording(inventoryPlugin, () => ({
    message: 'the key "plugin" configures an inventory plugin of Ansible, which fleet cannot run',
    fix: 'Pass the groups and hosts themselves. If it is a group, rename it.',
  })),
  ({ code }) =>
    code === inventoryEmpty.code ? { fix: 'Add a server: { server: { hosts: { node1: {} } } }.' } : undefined,
  rewording(serverGroupEmpty, ({ group, likely }, { fix }) => {
    if (likely === undefined) return { fix };
    const agents = likely.agent === undefined ? '' : `, agent_group: ${JSON.stringify(likely.agent)}`;
    return {
      fix: `Put at least one host into the group ${group}. Or add { server_group: ${JSON.stringify(likely.server)}${agents} } to the vars of "${likely.above ?? 'all'}".`,
    };
  }),
  rewording(versionMissing, ({ group }) => ({
    fix: `Set k3s_version${group === undefined ? '' : ` in the vars of "${group}"`} to a string such as "${exampleVersion}" or "stable".`,
  })),
  rewording(versionIsNumber, () => ({ fix: 'Pass a string such as "v1.30": the number 1.30 equals 1.3.' })),
  rewording(hostnameInvalid, ({ suggestion }) => ({ fix: `Set hostname to "${suggestion}" for this host.` })),
  rewording(vaultTagMissing, ({ variable }) => ({
    message: `"${variable.origin ?? variable.name}" is the output of ansible-vault as a string, so the ciphertext would be used as its value`,
    fix: 'Pass { __ansible_vault: ciphertext } outside of plain(), and set the option vaultPassword.',
  })),
  rewording(configYamlInvalid, () => ({
    fix: 'Pass the settings as an object, or pass the text of a valid k3s config file.',
  })),
  rewording(variableMistyped, ({ variable: { name } }) => {
    const example = exampleValueOf(name);
    const advice = example === undefined ? 'Correct it' : `Pass for example ${JSON.stringify(example)}`;
    return { fix: `${advice}; \`fleet explain ${name}\` shows the accepted values.` };
  }),
];

/** The texts of a problem in an object. They are not masked yet. */
export function textsForObject(problem: Problem): Texts {
  const { message, fix = problem.fix } = rewordings.map((reword) => reword(problem)).find(Boolean) ?? {};
  return { message: message === undefined ? problem.message : visible(message), fix };
}
