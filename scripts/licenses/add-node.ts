/** For the container image: adds the Node that runs this script to the licence files in dist/. The argument is the LICENSE of that Node. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readDocuments, withNode, writeDocuments } from './documents.ts';

const [license] = process.argv.slice(2);
if (license === undefined) throw new Error('name the LICENSE of this Node: add-node.ts /usr/local/LICENSE');
const dist = join(import.meta.dirname, '../../dist');
writeDocuments(dist, withNode(readDocuments(dist), process.versions.node, readFileSync(license, 'utf8')));
