/** A task or handler in YAML's flow style that prints a message. @param more further keywords, each after a comma */
export function say(name: string, message = '', more = ''): string {
  return `{name: "${name}", debug: {msg: "${message}"}${more}}`;
}

/** A task that prints variables, and `-` for those that are undefined. */
export function show(names: string, more = ''): string {
  const values = names.split(' ').map((name) => `${name}={{ ${name} | default('-') }}`);
  return say('show', values.join(' '), more);
}

/** A task that counts as a change. */
export function notify(names: string, more = ''): string {
  return say('change', '', `, changed_when: true, notify: ${names}${more}`);
}

/** The files of a role, from the contents of `main.yml` by directory. A list holds tasks. */
export function role(
  name: string,
  parts: Readonly<Record<string, string | readonly string[]>>,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(parts).map(([part, content]) => [
      `roles/${name}/${part.includes('/') ? part : `${part}/main`}.yml`,
      `${typeof content === 'string' ? content : `[${content.join(', ')}]`}\n`,
    ]),
  );
}
