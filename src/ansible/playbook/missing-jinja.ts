import type { CallableKind } from '../jinja/signatures.ts';

const LOCAL_COMMAND = 'with `delegate_to: localhost` and `register`';

/** Common lookups, filters and tests of Ansible that fleet does not have, with what to use instead. */
const alternatives: Partial<Record<CallableKind, Readonly<Record<string, string>>>> = {
  lookup: {
    'pipe lines': `Run the program in a 'command' task ${LOCAL_COMMAND}; for a date use now().`,
    url: "Request the URL in a 'uri' task with `register`.",
    password: "Keep the password in a vault, or use lookup('random_string').",
    'dig dnstxt': `Use 'command: dig +short …' ${LOCAL_COMMAND}.`,
    filetree: `List the files with 'find' ${LOCAL_COMMAND}, or use 'with_fileglob'.`,
    k8s: "Use a 'k8s_info' task with `register`.",
    kustomize: `Use 'command: kubectl kustomize …' ${LOCAL_COMMAND}.`,
    sops: 'Put the SOPS file into group_vars, host_vars, vars_files or include_vars, where fleet decrypts it.',
    csvfile: "Use lookup('file') with splitlines() and split().",
    'hashi_vault vault_kv1_get vault_kv2_get vault_read onepassword bitwarden passwordstore keyring aws_secret aws_ssm': `Read the secret with the product's CLI in a 'command' task ${LOCAL_COMMAND} and \`no_log\`, or pass it in an environment variable.`,
  },
  filter: {
    'keep_keys remove_keys': 'Use dict2items, selectattr or rejectattr, and items2dict.',
    lists_mergeby: 'Use groupby and combine.',
    version_sort: 'Compare versions with the test version, or use sort.',
    'from_toml to_toml from_ini to_ini': "Write the file with 'template', or read it with regex_search.",
    'vault unvault':
      "Encrypt the value with ansible-vault, and use it as a variable or with lookup('unvault').",
  },
};

/** What to use instead of a lookup, filter or test; `undefined` for a name that may be misspelt. */
export function insteadOfCallable(kind: CallableKind, name: string): string | undefined {
  return Object.entries(alternatives[kind] ?? {}).find(([names]) => names.split(' ').includes(name))?.[1];
}
