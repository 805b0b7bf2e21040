import { showAccount } from "./account.ts";
import { setUpCart } from "./cart.ts";
import { setUpDrawer } from "./drawer.ts";
import { showFailure } from "./failure.ts";
import { installPictures } from "./pictures.ts";
import { startProductView } from "./product.ts";
import { startRows } from "./rows.ts";
import { startSearch } from "./search.ts";
import { fetchSession } from "./session.ts";
import { connect } from "./tidal.ts";

async function start(): Promise<void> {
  installPictures();
  setUpCart();
  setUpDrawer();

  const session = await fetchSession();
  showAccount(session);

  const adapter = connect(session);
  startSearch(adapter);

  // Looking at a product changes the shopper's recommendations.
  const rows = startRows(adapter);
  startProductView(adapter, rows.refresh);
}

start().catch(showFailure);
