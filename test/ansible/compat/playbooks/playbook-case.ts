/** A small playbook that Ansible and fleet both run. All its hosts are this machine. */
export interface PlaybookCase {
  /** It gathers no facts unless `gathers` is set. `out` is a folder whose files are compared. */
  readonly playbook: string;
  /** Its path. Default `site.yml`. */
  readonly path?: string;
  /** Other files in its folder. */
  readonly files?: Readonly<Record<string, string>>;
  /** Hosts and variables in INI form. Default: a and b in `web`, c in `db`. */
  readonly inventory?: string;
  /** The arguments of `-e`. */
  readonly extra?: readonly string[];
  readonly tags?: readonly string[];
  readonly skipTags?: readonly string[];
  readonly startAt?: string;
  readonly limit?: string;
  readonly check?: true;
  readonly gathers?: true;
  /** Why fleet differs from Ansible on purpose. The outcomes must then differ. The docs list these cases too. */
  readonly differs?: string;
  /** A secret that must not be in any event or file of either tool. */
  readonly secret?: string;
}

export type PlaybookCases = Readonly<Record<string, PlaybookCase>>;

const usualInventory = '[web]\na\nb\n[db]\nc\n';

/** All files of a case, with the playbook and the inventory. */
export function filesOf(one: PlaybookCase): Readonly<Record<string, string>> {
  const playbook =
    one.gathers === true
      ? one.playbook
      : one.playbook.replace(/^- hosts:.*$/gm, (line) => `${line}\n  gather_facts: false`);
  return {
    inventory: `${one.inventory ?? usualInventory}\n[all:vars]\nansible_connection=local\n`,
    'out/.keep': '',
    ...one.files,
    [pathOf(one)]: playbook,
  };
}

/** The path of the playbook. */
export function pathOf({ path }: PlaybookCase): string {
  return path ?? 'site.yml';
}
