from payments import app
from shop_db import Base

target_metadata = Base.metadata
app.tables(target_metadata)
