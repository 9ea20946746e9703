/** Where the node sees the directories of this machine. */
export const mounted = { harness: '/opt/oracle', ansible: '/opt/ansible', node: '/opt/node' } as const;

/** `playbook_dir`. reset.sh fills it with the content of files/. */
export const playbookDirectory = '/opt/play';
export const playbookPath = `${playbookDirectory}/site.yml`;
