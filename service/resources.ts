/** The resources of the API. To add your own, export its routes here. */
export { routes as property } from './property/routes.ts';
