import type { IncomingMessage } from 'node:http';
import { release } from './web-body.ts';
import type { WebRequest } from './web-connections.ts';
import { HttpStatusError, WebError } from './web-failure.ts';

const mostRedirects = 20;
const redirects: readonly number[] = [301, 302, 303, 307, 308];

/**
 * The successful response at the end of the redirects.
 * @param access headers that are not sent after a redirect to another origin
 * @see https://fetch.spec.whatwg.org/#http-redirect-fetch
 */
export async function followRedirects(
  first: WebRequest,
  access: WebRequest['headers'] | undefined,
  send: (request: WebRequest) => Promise<IncomingMessage>,
): Promise<IncomingMessage> {
  let { url, form } = first;
  if (!isHttp(url)) throw new WebError('unknown scheme');
  let isSameOrigin = true;
  for (let followed = 0; followed <= mostRedirects; followed += 1) {
    isSameOrigin &&= url.origin === first.url.origin;
    const response = await send({ url, form, headers: { ...first.headers, ...(isSameOrigin && access) } });
    const { statusCode = 0, statusMessage = '', headers } = response;
    if (statusCode >= 200 && statusCode < 300) return response;
    release(response);
    if (!redirects.includes(statusCode) || headers.location === undefined)
      throw new HttpStatusError(statusCode, statusMessage, headers);
    url = targetOf(headers.location, url);
    if (statusCode < 307) form = undefined;
  }
  throw new WebError(`it redirects more than ${mostRedirects} times`);
}

/** The errors leave out the location, because it may hold a signature. */
function targetOf(location: string, base: URL): URL {
  // Node reads headers as Latin-1, but servers send unescaped names in UTF-8.
  const text = Buffer.from(location, 'latin1').toString('utf8');
  const url = URL.canParse(text, base.href) ? new URL(text, base) : undefined;
  if (url === undefined || !isHttp(url)) throw new WebError('it redirects to an address that is not HTTP');
  if (url.username !== '' || url.password !== '')
    throw new WebError('it redirects to an address with a password');
  return url;
}

function isHttp({ protocol }: URL): boolean {
  return protocol === 'http:' || protocol === 'https:';
}
