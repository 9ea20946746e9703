/** A remote URL as `host/path`, without credentials, port and query. `undefined` if a secret could remain in it. */
export function repositoryName(url: string): string | undefined {
  // The address of a remote helper may be a command line. Before an `@`, a query cannot be told from a password.
  if (/^[\w+.-]+::|[?#].*@/s.test(url)) return undefined;
  const scheme = /^[\w+.-]+:\/\//;
  const address = url
    .replace(scheme, '')
    .replace(/^.*@/s, '')
    .replace(/[?#;].*/s, '');
  const name = scheme.test(url)
    ? address.replace(/^([^/]*):\d*(?=\/|$)/, '$1')
    : address.replace(/^([^/]{2,}):\/?/, '$1/');
  return name.replace(/\/*(?:\.git)?\/*$/, '') || undefined;
}

/** Compares only owner and project: SSH and HTTPS often differ in the host name and in a prefix of the path. */
export function isSameProject(one: string, other: string): boolean {
  const projectOf = (name: string): string => name.toLowerCase().split('/').slice(1).slice(-2).join('/');
  return projectOf(one) === projectOf(other);
}
