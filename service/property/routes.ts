import type { Router } from '@koa/router';
import type { Context } from 'koa';
import type { Api, Routes } from '../http/app.ts';
import { readJson } from '../http/body.ts';
import { Problem, notFound } from '../http/errors.ts';
import { quoteEtag, readPreconditions } from '../http/headers.ts';
import { idOf, noParameters, readListQuery } from '../resource/parameters.ts';
import { resource } from './fields-and-order.ts';
import {
  type Outcome,
  create,
  fillList,
  fillRow,
  listKey,
  remove,
  replace,
  rowKey,
} from './sql.ts';

const { name, path } = resource;

/** The API of this resource. */
export const routes: Routes = {
  resource,
  add(router, api) {
    addReads(router, api);
    addWrites(router, api);
  },
};

function addReads(router: Router, { read, cursors }: Api): void {
  router.get(path, async (ctx) => {
    const request = readListQuery(ctx.querystring, cursors);
    ctx.state.page = await read(ctx, listKey(request), fillList(request, cursors));
  });

  router.get(`${path}/:id`, noParameters, async (ctx) => {
    const id = idOf(ctx, name);
    const page = await read(ctx, rowKey(id), fillRow(id));
    if (page.body === '') throw notFound(`${name} ${id}`);
    ctx.state.page = page;
  });
}

function addWrites(router: Router, { write }: Api): void {
  router.post(path, noParameters, async (ctx) => {
    const values = resource.validate(await readJson(ctx));
    const outcome = await write(ctx, (db, limits) => create(db, values, limits));
    ctx.set('location', `${path}/${outcome.id}`);
    respond(ctx, outcome, values);
  });

  router.put(`${path}/:id`, noParameters, async (ctx) => {
    const id = idOf(ctx, name);
    const values = resource.validate(await readJson(ctx), id);
    const change = { id, values, preconditions: readPreconditions(ctx.headers) };
    respond(ctx, await write(ctx, (db, limits) => replace(db, change, limits)), values);
  });

  router.delete(`${path}/:id`, noParameters, async (ctx) => {
    const change = { id: idOf(ctx, name), preconditions: readPreconditions(ctx.headers) };
    respond(ctx, await write(ctx, (db, limits) => remove(db, change, limits)));
  });
}

/** Sends the response to a write. The body is built from the request's values, not read back. */
function respond(ctx: Context, { status, id, etag }: Outcome, values?: object): void {
  const what = `${name} ${id}`;
  if (status === 404) throw notFound(what);
  if (status === 412)
    throw new Problem(412, {
      detail: `The ${what} does not match If-Match or If-None-Match. Get its current ETag and retry`,
    });
  ctx.status = status;
  if (values === undefined) return;
  if (etag !== null) ctx.set('etag', quoteEtag(etag));
  ctx.type = 'application/json';
  ctx.body = resource.toJson({ id, ...values });
}
